// Answers to views: transactions without writes, on the newest state or on a recent one.
#include <utility>

#include "engine/replica_impl.hpp"
#include "kv/commands/origin.hpp"
#include "kv/transactions/evaluation.hpp"

namespace paxledger::engine {
namespace {

// For the ReadBacklog, in steps through a tree.
constexpr std::uint64_t kWorkPerView = 100;
constexpr std::uint64_t kWorkPerKey = 2;
constexpr std::uint64_t kWorkPerLevel = 4;
constexpr std::uint64_t kBytesPerWork = 256;
constexpr std::uint64_t kWorkPerUndo = 10;
// A state that took more to reach is kept, for it may be asked for again.
constexpr std::uint64_t kCheapUndosMax = 256;

}  // namespace

void Replica::Impl::answer_read(const ClientRead& read, const View& view) {
  const Revision newest = applied_.store().revision();
  const Revision revision = view.revision.value_or(newest);
  if (revision > newest) {
    return refuse_read({read, {}}, ErrorCode::bad_request,
                       "revision " + std::to_string(revision.value()) +
                           " is in the future; the newest is " + std::to_string(newest.value()));
  }
  if (revision < newest) {
    const auto own = kv::Origin::of(applied_.store().tree()).check(revision);
    if (!own) return refuse_read({read, {}}, own.error().code, own.error().message);
  }
  if (const StateCopy* const kept = view.revision ? paged_states_.find(revision) : nullptr) {
    const bool more = answer_view(read, kept->tree, revision);
    return paged_states_.keep(StateCopy(*kept),
                              more ? PagedStates::Page::middle : PagedStates::Page::last, now_,
                              out_->released, revision);
  }
  const auto keep = [&](kv::Tree tree) {
    paged_states_.keep({{{.height = applied_.height()}, {}}, std::move(tree)},
                       PagedStates::Page::first, now_, out_->released, revision);
  };
  if (revision == newest) {
    if (answer_view(read, applied_.store().tree(), revision)) keep(applied_.store().tree());
    return;
  }
  const kv::RecentChanges& recent = applied_.recent_changes();
  if (revision < recent.oldest()) {
    return refuse_read({read, {}}, ErrorCode::pruned,
                       "revision " + std::to_string(revision.value()) +
                           " is too old to scan; this node can go back to " +
                           std::to_string(recent.oldest().value()));
  }
  const std::uint64_t position = recent.position_of(revision);
  if (!rewind_to(position)) return backlog_.put_back({read, expiry(read.deadline)});
  kv::Tree tree = std::move(std::exchange(rewinding_, std::nullopt)->tree);
  if (answer_view(read, tree, revision) || recent.end() - position > kCheapUndosMax) {
    keep(std::move(tree));
  }
}

bool Replica::Impl::rewind_to(std::uint64_t position) {
  const kv::RecentChanges& recent = applied_.recent_changes();
  if (rewinding_ && rewinding_->position < position) stop_rewinding();
  if (!rewinding_) rewinding_ = {applied_.store().tree(), recent.end()};
  const std::uint64_t undos =
      std::min(rewinding_->position - position, ReadBacklog::kWorkMax / kWorkPerUndo);
  recent.rewind(*rewinding_, rewinding_->position - undos);
  backlog_.charge(undos * kWorkPerUndo, now_);
  return rewinding_->position == position;
}

void Replica::Impl::stop_rewinding() {
  if (rewinding_) out_->released.push_back(std::exchange(rewinding_, std::nullopt)->tree);
}

bool Replica::Impl::answer_view(const ClientRead& read, const kv::Tree& tree, Revision revision) {
  const auto& view = std::get<View>(read.what);
  auto [result, work, more] = kv::evaluate(view.transaction.view(), tree, view.page_bytes);
  backlog_.charge(kWorkPerView + work.steps + kWorkPerLevel * work.levels +
                      kWorkPerKey * work.keys + work.bytes / kBytesPerWork +
                      view.transaction.size(),
                  now_);
  result.revision = revision;
  answer(read.request, result, {});
  return more && view.page_bytes != 0 && result.code == ErrorCode::ok;
}

}  // namespace paxledger::engine
