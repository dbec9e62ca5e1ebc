// What commands and reads find out about a topic. All entries are valid until the tree changes.
#pragma once

#include <vector>

#include "base/time.hpp"
#include "kv/topics/keys.hpp"

namespace paxledger::kv {

// These limits are part of the replicated behaviour: changing one needs a cluster version.
inline constexpr std::size_t kMessagesAtOnceMax = 1000;
inline constexpr std::size_t kMessageBytesAtOnceMax = std::size_t{1} << 20;  // one may be larger
inline constexpr std::size_t kHeldMessagesMax = 50'000;                      // of a group
inline constexpr std::size_t kAckingGroupsMax = 100;  // of a topic with Retention::until_acked

[[nodiscard]] std::uint64_t count_numbered(const Tree& tree, const std::string& prefix,
                                           Revision from = Revision(1));

struct GroupPlace {
  GroupKeys keys;
  std::optional<Revision> cursor;  // nothing: the keys only look like those of a group
};
// The first groups whose keys are not below `from`.
[[nodiscard]] std::vector<GroupPlace> groups_of(const Tree& tree, const TopicKeys& topic,
                                                std::size_t count_max, std::string_view from = {});

// The first `open/N` without a `held/N`.
[[nodiscard]] std::vector<Entry> returned_messages(const Tree& tree, const GroupKeys& group,
                                                   std::size_t count_max);
// The numbers of the first messages that a member could take, rising. One 0 if the group was
// deleted, for its members must hear of that too.
[[nodiscard]] std::vector<Revision> ready_messages(const Tree& tree, const GroupKeys& group,
                                                   std::size_t count_max);

// A key `time/…` has the wall-clock time of a message, and of those up to a second after it. The
// newest sorts first.
[[nodiscard]] std::string time_key(const TopicKeys& topic, Revision message);
[[nodiscard]] std::optional<Entry> time_mark_of(const Tree& tree, const TopicKeys& topic,
                                                Revision message);

// Delays count in microseconds on a clock of their topic, because cluster time starts again after a
// restore. The value of the timer is what that clock shows when the timer's lease is due.
struct TopicClock {
  static TopicClock of(const Tree& tree, const TopicKeys& topic, ClusterTime time);

  std::uint64_t now = 0;
  std::optional<std::uint64_t> alarm;
};
// Of the first key that waits for that clock.
[[nodiscard]] std::optional<std::uint64_t> first_due(const Tree& tree, const TopicKeys& topic);
// Those below `delayed/` or `retry/` that are due; as many as one command takes.
[[nodiscard]] std::vector<Entry> due_entries(const Tree& tree, const std::string& prefix,
                                             std::uint64_t now);

}  // namespace paxledger::kv
