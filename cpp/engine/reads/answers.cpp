// Answers to reads, once the state is fresh enough: values, pages, proofs, views and changes.
#include <algorithm>
#include <utility>

#include "engine/replica_impl.hpp"
#include "kv/commands/origin.hpp"
#include "kv/transactions/evaluation.hpp"
#include "ledger/signed_note.hpp"

namespace paxledger::engine {
namespace {

constexpr std::size_t kPageBytesMax = std::size_t{2} << 20;
// For the ReadBacklog, in steps through a tree.
constexpr std::size_t kWorkPerRead = 200;
constexpr std::size_t kWorkPerItem = 4;
constexpr std::size_t kProofBytesPerWork = 8;
constexpr std::uint64_t kWorkPerView = 100;
constexpr std::uint64_t kWorkPerKey = 2;
constexpr std::uint64_t kWorkPerLevel = 4;
constexpr std::uint64_t kBytesPerWork = 256;
constexpr std::uint64_t kWorkPerUndo = 10;
// A state that took more to reach is kept, for it may be asked for again.
constexpr std::uint64_t kCheapUndosMax = 256;

std::string no_longer_kept(Height height) {
  return "this node no longer keeps the state of height " + std::to_string(height.value()) +
         "; start the scan again";
}

PagedStates::Page page_of(Height at, bool has_more) {
  if (at == Height(0)) return PagedStates::Page::first;
  return has_more ? PagedStates::Page::middle : PagedStates::Page::last;
}

}  // namespace

void Replica::Impl::answer_read(const ClientRead& read) {
  if (!std::holds_alternative<Lookup>(read.what) && backlog_.is_busy(now_)) {
    return postpone(read, false);
  }
  std::visit([&](const auto& what) { answer_read(read, what); }, read.what);
}

void Replica::Impl::postpone(const ClientRead& read, bool has_checkpoint) {
  if (backlog_.size() >= settings_.limits.pending_requests_max) {
    return this_step().refuse(read, ErrorCode::overloaded, "too many reads wait at this node");
  }
  backlog_.add({read, expiry(read.deadline, now_), has_checkpoint});
}

// A later state is as good as the one that the read could have had.
void Replica::Impl::answer_backlog() {
  while (const auto next = backlog_.next(now_)) {
    const ClientRead& read = next->read;
    if (is_disputed()) {
      this_step().refuse(read, ErrorCode::repairing, repair_reason());
    } else if (next->has_checkpoint && checkpoints_.has_tree()) {
      answer_proof(read, *checkpoints_.verified());
    } else {
      std::visit([&](const auto& what) { answer_read(read, what); }, read.what);
    }
  }
}

void Replica::Impl::answer_read(const ClientRead& read, const Lookup& lookup) {
  answer(read.request, applied_.store().read(lookup.key.view()), {});
}

void Replica::Impl::answer_read(const ClientRead& read, const Scan& scan) {
  const StateCopy newest{{{.height = applied_.height()}, {}}, applied_.store().tree()};
  const StateCopy* const state = scan.at == Height(0) ? &newest : paged_states_.find(scan.at);
  if (state == nullptr) return this_step().refuse(read, ErrorCode::pruned, no_longer_kept(scan.at));
  kv::ScanPage page = kv::scan(state->tree, scan.prefix.view(), scan.after.view(), scan.count_max,
                               std::min(scan.bytes_max, kPageBytesMax));
  backlog_.charge(kWorkPerRead + page.steps + kWorkPerItem * page.items.size(), now_);
  const bool has_more = page.more;
  out_->replies.push_back({read.request, std::move(page), state->height(), {}});
  if (has_more || scan.at != Height(0)) {
    paged_states_.keep(*state, page_of(scan.at, has_more), now_, out_->released);
  }
}

void Replica::Impl::answer_read(const ClientRead& read, const Prove& prove) {
  if (prove.at != Height(0)) {
    const bool is_newest = checkpoints_.has_tree() && prove.at == checkpoints_.verified_height();
    const StateCopy* const state =
        is_newest ? &*checkpoints_.verified() : paged_states_.find(prove.at);
    if (state != nullptr && state->is_signed()) return answer_proof(read, *state);
    return this_step().refuse(read, ErrorCode::pruned, no_longer_kept(prove.at));
  }
  const Height needed = checkpoint_needed(prove);
  if (checkpoints_.verified_height() >= needed) return answer_proof(read, *checkpoints_.verified());
  if (full_disks() > 0) {
    return this_step().refuse(read, ErrorCode::overloaded,
                              "a proof needs a new checkpoint, but " + describe_full_disks());
  }
  if (waiting_proofs_.size() >= settings_.limits.pending_requests_max) {
    return this_step().refuse(read, ErrorCode::overloaded, "too many reads wait for a checkpoint");
  }
  waiting_proofs_.emplace(expiry(read.deadline, now_), WaitingProof{read, needed});
  want_checkpoint(needed);
}

// The lowest checkpoint that gives the answer which the newest state gives.
Height Replica::Impl::checkpoint_needed(const Prove& prove) const {
  const Height with_tree =
      checkpoints_.has_tree() ? Height(1) : checkpoints_.verified_height().next();
  const Height lowest = std::max(
      {with_tree, applied_.epoch_began(), std::min(prove.known, applied_.checkpoint_height())});
  const std::string& key = prove.range.from;
  if (checkpoints_.verified() && prove.range == kv::KeyRange::of_key(key)) {
    const auto entry = applied_.store().find(key);
    if (entry && entry == checkpoints_.verified()->tree.find(key)) return lowest;
  }
  return std::max(lowest, applied_.changed_at());
}

void Replica::Impl::answer_waiting_proofs() {
  std::erase_if(waiting_proofs_, [this](const auto& waiting) {
    if (waiting.second.needed > checkpoints_.verified_height()) return false;
    if (backlog_.is_busy(now_)) {
      postpone(waiting.second.read, true);
    } else {
      answer_proof(waiting.second.read, *checkpoints_.verified());
    }
    return true;
  });
}

void Replica::Impl::refuse_waiting_proofs(Instant until, ErrorCode code, std::string_view message) {
  while (!waiting_proofs_.empty() && waiting_proofs_.begin()->first <= until) {
    refuse_read({std::move(waiting_proofs_.begin()->second.read), {}}, code, std::string(message));
    waiting_proofs_.erase(waiting_proofs_.begin());
  }
}

void Replica::Impl::answer_proof(const ClientRead& read, const StateCopy& state) {
  const auto& prove = std::get<Prove>(read.what);
  checkpoints_.on_proof(now_);
  // A proof shows the keys closest to its range. They have the prefix if any key has.
  kv::Tree::Cursor cursor = state.tree.seek(prove.prefix);
  const bool has_prefix = cursor.next().value_or(kv::Entry()).key.starts_with(prove.prefix);
  backlog_.charge(kWorkPerRead + cursor.steps(), now_);
  if (prove.range != kv::KeyRange::of_key(prove.range.from)) {
    // The search for the first key of a page may be much deeper than its proof.
    backlog_.charge(2 * state.tree.seek(prove.range.from).steps(), now_);
  }
  if (!has_prefix) {
    return this_step().refuse(read, ErrorCode::unauthorized,
                              "no key begins with \"" + printable(prove.prefix) +
                                  "\", and the proof of that would show a key of another user");
  }
  auto consistency = prove_consistency(state, prove.known);
  if (!consistency) {
    return this_step().refuse(read, consistency.error().code, consistency.error().message);
  }
  const kv::KeyRange page =
      kv::first_page(state.tree, prove.range, std::min(prove.bytes_max, kPageBytesMax));
  SharedBytes proof(kv::encode_proof({ledger::to_note(state.record), page,
                                      kv::prove_range(state.tree, page), std::move(*consistency)}));
  backlog_.charge(proof.size() / kProofBytesPerWork, now_);
  out_->replies.push_back(
      {read.request, kv::CommandResult{ErrorCode::ok, {}, std::move(proof)}, state.height(), {}});
  // The client may ask for the next page, or for another range.
  if (page != kv::KeyRange::of_key(page.from) || page != prove.range) {
    paged_states_.keep(state, page_of(prove.at, page != prove.range), now_, out_->released);
  }
}

void Replica::Impl::answer_read(const ClientRead& read, const View& view) {
  const Revision newest = applied_.store().revision();
  const Revision revision = view.revision.value_or(newest);
  if (revision > newest) {
    return this_step().refuse(read, ErrorCode::bad_request,
                              "revision " + std::to_string(revision.value()) +
                                  " is in the future; the newest is " +
                                  std::to_string(newest.value()));
  }
  if (revision < newest) {
    const auto own = kv::Origin::of(applied_.store().tree()).check(revision);
    if (!own) return this_step().refuse(read, own.error().code, own.error().message);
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
    return this_step().refuse(read, ErrorCode::pruned,
                              "revision " + std::to_string(revision.value()) +
                                  " is too old to scan; this node can go back to " +
                                  std::to_string(recent.oldest().value()));
  }
  const std::uint64_t position = recent.position_of(revision);
  if (!rewind_to(position)) return backlog_.put_back({read, expiry(read.deadline, now_)});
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

void Replica::Impl::answer_read(const ClientRead& read, const Poll& poll) {
  constexpr std::uint64_t kWorkPerPoll = 20;
  constexpr std::uint64_t kChangeBytesPerWork = 128;
  const auto reply = [&](kv::ChangePage page) {
    out_->replies.push_back({read.request, std::move(page), applied_.height(), {}});
  };
  const Revision newest = applied_.store().revision();
  const kv::PastPlace present{newest.next(), {}};
  if (!poll.query.from) return reply({{}, present});
  const Revision first = poll.query.from->revision;
  if (first > present.revision) {
    return this_step().refuse(read, ErrorCode::bad_request,
                              "revision " + std::to_string(first.value() - 1) +
                                  " is in the future; the newest is " +
                                  std::to_string(newest.value()));
  }
  if (auto own = kv::Origin::of(applied_.store().tree()).check_watch(*poll.query.from); !own) {
    return this_step().refuse(read, own.error().code, own.error().message);
  }
  if (first <= applied_.recent_changes().oldest()) {
    // The client must hear first how far its place has moved.
    if (poll.has_waited) return reply({{}, *poll.query.from});
    return answer(read.request, {ErrorCode::pruned, newest, {}},
                  "it is not among the recent changes");
  }
  std::uint64_t work = kWorkPerPoll;
  const kv::ChangePage& page = watches_.page(poll, applied_.recent_changes(), newest, work);
  backlog_.charge(work + page.changes.size() / kChangeBytesPerWork, now_);
  const bool waits = page.changes.empty() && page.next == present && now_ < poll.waits_until;
  waits ? watches_.add(read) : reply(page);
}

void Replica::Impl::answer_read(const ClientRead& read, const kv::LeaseQuery& query) {
  constexpr std::uint64_t kWorkPerLease = 10;
  std::uint64_t work = 0;
  const kv::StateMachine& store = applied_.store();
  const kv::LeasePage page = kv::list_leases(store.tree(), store.leases(), query, work);
  backlog_.charge(kWorkPerLease * (1 + work), now_);
  answer(read.request, {ErrorCode::ok, store.revision(), SharedBytes(kv::encode_lease_page(page))},
         {});
}

}  // namespace paxledger::engine
