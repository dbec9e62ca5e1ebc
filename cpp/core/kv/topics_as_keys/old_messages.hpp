// What becomes of the keys `message/N` when they turn into runs. The conversion of a cluster
// (conversion.hpp) and the restore of an old backup share these rules.
#pragma once

#include "core/kv/topics/carry.hpp"

namespace paxledger::kv::as_keys {

// Tells whether a publish can have made this key `message/N`. No other one becomes a run, since a
// number of the future would be given out twice.
[[nodiscard]] bool is_published(Revision number, const Entry& message);

// Describes one message for a CarriedRunWriter. With a lease, it keeps the time that it had left.
[[nodiscard]] CarriedRun carried_run_of(const Tree& tree, const TopicKeys& topic, Revision message,
                                        const std::optional<Lease>& lease, ClusterTime now);

// All messages that a topic keeps, in either form.
struct KeptMessages {
  std::uint64_t count = 0;
  Revision oldest;  // 0 if there is none
};

// The form with keys does not record what it has dropped. So this is the highest number that its
// retention may have dropped by `revision`. The tree must still have the time marks.
[[nodiscard]] Revision dropped_through(const Tree& tree, const TopicKeys& topic, KeptMessages kept,
                                       Revision revision);

// Tells whether the ZeroMQ front once gave this retention to its topics. A user may have named the
// same. So the topic only gets TopicKeys::former_default_key(), and a front that serves it decides.
[[nodiscard]] bool is_former_default(const Retention& retention);

}  // namespace paxledger::kv::as_keys
