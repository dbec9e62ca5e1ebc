#include "core/engine/reads/gap_check.hpp"

#include "core/kv/mirror/gaps.hpp"
#include "core/kv/user.hpp"

namespace paxledger::engine {
namespace {

bool reads_mirrored_values(const View& view) {
  if (view.is_for_history) return false;
  bool reads = false;
  kv::for_each_access(kv::Transaction{view.transaction.view()}, [&](const kv::KeyAccess& access) {
    reads = reads || !kv::is_system_key(access.key);
  });
  const kv::Branches branches = kv::Branches::of(view.transaction.view());
  ByteReader steps(branches.then);
  const bool lists_keys = kv::read_step(steps).keys_only && steps.empty() && branches.when.empty();
  return reads && (view.revision || !lists_keys);
}

bool reads_mirrored_values(const ClientRead& read) {
  if (const auto* const view = std::get_if<View>(&read.what)) return reads_mirrored_values(*view);
  if (const auto* const lookup = std::get_if<Lookup>(&read.what)) {
    return !kv::is_system_key(lookup->key.view());
  }
  // A later page comes from the state of the first one.
  if (const auto* const scan = std::get_if<Scan>(&read.what)) {
    return scan->at == Height(0) && !kv::is_system_key(scan->prefix.view());
  }
  const auto* const prove = std::get_if<Prove>(&read.what);
  return prove != nullptr && prove->at == Height(0) && !kv::is_system_key(prove->range.from);
}

}  // namespace

Result<void> check_gaps(const ClientRead& read, const kv::StateMachine& store) {
  const auto* const poll = std::get_if<Poll>(&read.what);
  if (poll != nullptr && poll->query.from && !poll->is_turn && !poll->messages) {
    return kv::Gaps::of(store.tree()).check_watch(Revision(poll->query.from->revision.value() - 1));
  }
  const auto* const view = std::get_if<View>(&read.what);
  const kv::Moment moment{view == nullptr ? std::nullopt : view->revision, {}};
  if (moment.is_present() && store.mirroring() != kv::Mirroring::within_gap) return {};
  const auto gap = kv::Gaps::of(store.tree()).find(moment);
  if (gap && reads_mirrored_values(read)) return gap->error();
  return {};
}

}  // namespace paxledger::engine
