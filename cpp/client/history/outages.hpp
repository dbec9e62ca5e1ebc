// Finds the revisions of a mirror whose times are unknown (docs/reference/mirror.md).
//
// etcd records no times, so a revision has the time of its arrival. That is close to the truth only
// while the mirror follows. The logged reports of progress say when it did:
//  - A revision is late if it arrived more than three intervals after the last moment at which the
//    mirror was known to have all of etcd.
//  - The report before the first copy names etcd's revision at the start. The revisions up to that
//    one are older than the mirror, by any amount.
//
// The search reads the blocks around both ends of a period. Between them it skips from one
// connection to etcd to the next, so it may miss a time in which a connected mirror only lagged.
#pragma once

#include <string>
#include <vector>

#include "client/transport/client.hpp"
#include "core/kv/mirror/mirror_state.hpp"

namespace paxledger::client {

// Consecutive revisions whose times are unknown.
struct Outage {
  Revision after;                // the revision before the first one
  Revision until;                // the last one
  Timestamp ended;               // the arrival of the last one
  bool is_before_start = false;  // etcd made them before the mirror was started.
  bool has_named_time = false;   // An end of the period is a time that may be among them.
};

struct Outages {
  std::vector<Outage> all;  // by rising revisions
  kv::Gaps gaps;            // of the mirror, with its first copy

  [[nodiscard]] bool has(Revision revision) const;
  // Tells whether the time of a revision says only when it was copied: in an outage or in a gap.
  [[nodiscard]] bool lacks_time(Revision revision) const;
  // Returns the outage before the mirror's start if the period names a time in it, or else null.
  [[nodiscard]] const Outage* with_unusable_time() const;
  // Errors: pruned, with Reason::gap, if with_unusable_time() finds one. An undo never guesses.
  [[nodiscard]] Result<void> check_times() const;
  // Returns a warning for each outage in which the period names a time.
  [[nodiscard]] std::vector<std::string> named_time_warnings() const;
  // Returns those warnings, and one for all other outages.
  [[nodiscard]] std::vector<std::string> warnings() const;
};

// Finds the outages that a period touches, without their revisions up to `since`. It reads nothing
// unless the cluster is or was a mirror, and a bounded number of bytes otherwise.
// Errors: unauthorized, if a user who may not read blocks names a time before the first copy;
// those of the calls.
void find_outages(Client& client, const kv::MirrorState& mirror, const kv::Moment& since,
                  const kv::Moment& until, const CallOptions& call, const Done<Outages>& done);
// Does the same, and blocks.
[[nodiscard]] Result<Outages> find_outages(Client& client, const kv::MirrorState& mirror,
                                           const kv::Moment& since, const kv::Moment& until,
                                           const CallOptions& call = {});
// Does the same for a list of changes, which is of use without the outages too. So after a failure,
// it returns only the gaps.
[[nodiscard]] Outages try_to_find_outages(Client& client, const kv::MirrorState& mirror,
                                          const kv::Moment& since, const kv::Moment& until,
                                          const CallOptions& call = {});

}  // namespace paxledger::client
