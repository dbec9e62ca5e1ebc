#include "core/kv/mirror/own_writes.hpp"

#include <algorithm>

#include "core/kv/mirror/mirror_state.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {
namespace {

// A new kind of command is refused until it is listed here.
constexpr std::array kKindsOfMirror{CommandKind::mirror_revision,  CommandKind::follow_etcd,
                                    CommandKind::report_progress,  CommandKind::report_comparison,
                                    CommandKind::promote_mirror,   CommandKind::adopt_leases,
                                    CommandKind::configure_fronts, CommandKind::record_owner,
                                    CommandKind::move_leases,      CommandKind::prune};

CommandResult put_own_key(const Put& put, WriteTransaction& transaction) {
  const Revision current = transaction.find(put.key).value_or(Entry()).revision;
  if (put.if_revision.value_or(current) != current) return {ErrorCode::compare_failed, current, {}};
  const Revision next = current.next();
  transaction.put_unrecorded({put.key, put.value, Revision(0), next, next.value()});
  return {ErrorCode::ok, next, {}};
}

CommandResult remove_own_key(const Remove& remove, WriteTransaction& transaction) {
  const auto entry = transaction.find(remove.key);
  if (!entry) return {ErrorCode::not_found, {}, {}};
  if (remove.if_revision != Revision(0) && entry->revision != remove.if_revision) {
    return {ErrorCode::compare_failed, entry->revision, {}};
  }
  transaction.remove_unrecorded(remove.key);
  return {};
}

}  // namespace

std::optional<CommandResult> intercept_in_mirror(const Operation& operation,
                                                 WriteTransaction& transaction) {
  if (std::ranges::count(kKindsOfMirror, traits_of(operation).kind) > 0) return std::nullopt;
  if (only_reads(operation) && transaction.mirroring() == Mirroring::whole) return std::nullopt;

  const auto* const put = std::get_if<Put>(&operation);
  if (put != nullptr && is_system_key(put->key) && !put->receipt) {
    return put_own_key(*put, transaction);
  }
  const auto* const remove = std::get_if<Remove>(&operation);
  if (remove != nullptr && is_system_key(remove->key)) return remove_own_key(*remove, transaction);

  const MirrorMark mark = MirrorMark::parse(transaction.find(kMirrorKey).value_or(Entry()).value);
  return CommandResult::of({.reason = Reason::mirrored, .key = mark.endpoints});
}

}  // namespace paxledger::kv
