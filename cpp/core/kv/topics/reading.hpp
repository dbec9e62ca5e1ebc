// What commands and reads find out about a topic. All entries are valid until the tree changes.
#pragma once

#include <vector>

#include "base/time.hpp"
#include "core/kv/leases/leases.hpp"
#include "core/kv/topics/keys.hpp"

namespace paxledger::kv {

// The limits below are part of the replicated behaviour: changing one needs a cluster version.
inline constexpr std::size_t kMessagesAtOnceMax = 1000;  // that get keys of their own
inline constexpr std::size_t kBatchMessagesMax = 4000;   // of an append, a take or a settle
inline constexpr std::size_t kMessageBytesAtOnceMax = std::size_t{1} << 20;  // one may be larger
inline constexpr std::size_t kHeldMessagesMax = 50'000;                      // of a group
inline constexpr std::size_t kAckingGroupsMax = 100;  // of a topic with Retention::until_acked

[[nodiscard]] std::uint64_t count_numbered(const Tree& tree, const std::string& prefix,
                                           Revision from = Revision(1));

struct GroupPlace {
  GroupKeys keys;
  std::optional<Revision> cursor;  // Without one, the keys only look like those of a group.
};
// Returns the first groups whose keys are not below `from`.
[[nodiscard]] std::vector<GroupPlace> groups_of(const Tree& tree, const TopicKeys& topic,
                                                std::size_t count_max, std::string_view from = {});

// Returns the first messages that came back: each `open/N` that has no `held/N`.
[[nodiscard]] std::vector<Entry> returned_messages(const Tree& tree, const GroupKeys& group,
                                                   std::size_t count_max);
// Returns the numbers of the first messages that a member could take, in rising order. For a
// deleted group it returns a single 0, because waiting members must wake up for that too.
[[nodiscard]] std::vector<Revision> ready_messages(const Tree& tree, const GroupKeys& group,
                                                   std::size_t count_max);

// Delays count in microseconds on a clock of their topic, because cluster time starts again after a
// restore. The value of the timer is what that clock shows when the timer's lease is due.
struct TopicClock {
  static TopicClock of(const Tree& tree, const TopicKeys& topic, ClusterTime time);

  std::uint64_t now = 0;
  std::optional<std::uint64_t> alarm;
};
// Returns the time to live of a key in a cluster that is restored from the state at `time`. A timer
// gets what it had left, so that its topic's clock continues. Other keys get their whole time.
[[nodiscard]] std::uint64_t restored_ttl_ms(std::string_view key, const Lease& lease,
                                            ClusterTime time);
// Returns the time on that clock at which the first delayed message, retry or expiry is due.
[[nodiscard]] std::optional<std::uint64_t> first_due(const Tree& tree, const TopicKeys& topic);
// Returns the due entries below `delayed/`, `retry/` or `expiry/`, as many as one command takes.
[[nodiscard]] std::vector<Entry> due_entries(const Tree& tree, const std::string& prefix,
                                             std::uint64_t now);

}  // namespace paxledger::kv
