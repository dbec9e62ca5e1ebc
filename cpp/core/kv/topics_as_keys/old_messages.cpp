#include "core/kv/topics_as_keys/old_messages.hpp"

#include "core/kv/topics_as_keys/status.hpp"

namespace paxledger::kv::as_keys {

bool is_published(Revision number, const Entry& message) {
  return message.value.size() <= kStoredMessageBytesMax && number <= message.revision;
}

CarriedRun carried_run_of(const Tree& tree, const TopicKeys& topic, Revision message,
                          const std::optional<Lease>& lease, ClusterTime now) {
  const auto mark = time_mark_of(tree, topic, message);
  CarriedRun run{.first = message, .time_ms = decimal_in(mark.value_or(Entry()).value)};
  if (lease)
    run.ttl_ms = (lease->deadline.value() - std::min(lease->deadline, now).value()) / 1000 + 1;
  return run;
}

Revision dropped_through(const Tree& tree, const TopicKeys& topic, KeptMessages kept,
                         Revision revision) {
  const Result<Retention> stored = Retention::of(tree, topic);
  const Retention retention = stored ? *stored : Retention();
  // The newest time mark outlives all messages, so a topic without one has never had a message.
  if (kept.count == 0 && !time_mark_of(tree, topic, kNumberMax)) return {};
  const Revision before_oldest = kept.count > 0 ? number_before(kept.oldest) : revision;
  const bool may_be_full =
      retention.keep != 0 && (kept.count >= retention.keep || retention.until_acked);
  // An earlier retention may have dropped messages until the present one was set.
  const Revision set_at = tree.find(topic.retention_key()).value_or(Entry()).revision;
  const Revision through =
      may_be_full || retention.keep_for_ms != 0 ? before_oldest : std::min(before_oldest, set_at);
  if (!retention.until_acked) return through;
  Revision acknowledged = revision;
  for (const GroupPlace& group : groups_of(tree, topic, kAckingGroupsMax))
    acknowledged = std::min(acknowledged, group.cursor.value_or(revision));
  return std::max(through, acknowledged);
}

bool is_former_default(const Retention& retention) {
  constexpr std::uint64_t kKeptByFronts = 1000;
  return retention.keep == kKeptByFronts && retention.keep_for_ms == 0 && !retention.until_acked;
}

}  // namespace paxledger::kv::as_keys
