// A replica as a pure function of its inputs.
//
// Deterministic: equal recovered state, seed and inputs give equal outputs. It does no I/O, reads
// no clock and starts no thread. Not thread-safe. A copy is independent of the original: they share
// only immutable bytes (values, blocks).
//
// Guarantees to the caller:
//  1. Messages that promise something durable are only in Output::persist.send_after.
//  2. Output::new_blocks holds blocks of consecutive heights, over all steps.
//  3. Every request gets exactly one reply, by its deadline.
// Duties of the caller:
//  1. Make records durable in the order of their tickets, then report them with Persisted.
//  2. Send send_after only once its ticket is durable. After a crash before that, never send it.
//  3. `now` never decreases.
//  4. Pass TimerFired when next_deadline() is due. If it is late, so are replies.
//  5. Pass BlocksSynced only for blocks that survive a power loss.
//  6. After the first Persisted, send the durable position of the log with every message. Keep
//     programs of the first version from reading messages once the cluster has a higher one.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "base/state_hasher.hpp"
#include "base/time.hpp"
#include "core/engine/io.hpp"
#include "core/engine/settings.hpp"
#include "core/engine/state/applied_state.hpp"
#include "core/engine/status.hpp"
#include "core/paxos/membership.hpp"
#include "core/paxos/records.hpp"

namespace paxledger::engine {

// What a node found on its disk.
struct Recovered {
  explicit Recovered(ClusterId cluster) : applied(cluster) {}

  AppliedState applied;         // from the snapshot and the blocks, which are durable
  paxos::DurableState durable;  // from the log
  // The log holds every acceptance above this slot; what it held below was trimmed.
  Slot log_complete_above;
  // If blocks or the log were damaged: file, offset and height.
  std::string damage;
  // The node had the blocks up to this height. It serves no reads until it has them again, on disk.
  Height repair_through;
  Height snapshot;              // the newest on disk
  bool has_first_block = true;  // The node's blocks, if any, begin at height 1.
  Version directory_version = kVersionMin;
  std::uint64_t log_position = 0;  // rises with each write of the log; 0: the log has no positions
  std::map<NodeId, paxos::PeerLogPosition> sightings;
};

class Replica {
 public:
  // `first` counts until the log names the voters: that of the new cluster if this node founds it,
  // else Membership::unknown(). The replica exchanges messages with the nodes in it.
  Replica(paxos::Membership first, Settings settings, Recovered recovered, Seed seed, Instant now);
  Replica(const Replica& other);
  Replica& operator=(const Replica& other);
  Replica(Replica&&) noexcept;
  Replica& operator=(Replica&&) noexcept;
  ~Replica();

  // Adds to `out`. Several steps may share one Output if the caller handles it as a whole.
  void step(Input input, Instant now, Output& out);

  // When to pass TimerFired; Instant::never() if not at all.
  [[nodiscard]] Instant next_deadline() const;

  [[nodiscard]] Status status(Instant now) const;
  // Single fields of status(), which costs more.
  [[nodiscard]] Role role() const;
  [[nodiscard]] bool non_voting() const;
  [[nodiscard]] paxos::Ballot promised() const;
  [[nodiscard]] const paxos::Membership& membership() const;
  [[nodiscard]] std::vector<QueuedItem> queue(std::size_t count_max) const;
  [[nodiscard]] const AppliedState& applied() const;
  // Whether the work of Output::hash may make way for writes, because nobody waits for it.
  [[nodiscard]] bool may_hash_slowly(Instant now) const;
  [[nodiscard]] Retention retention(Instant now) const;
  // To be stored now and then, for Recovered::sightings.
  [[nodiscard]] const std::map<NodeId, paxos::PeerLogPosition>& sightings() const;
  // The content of the log once every record is durable. A replica that replaces this one in the
  // same process starts from it.
  [[nodiscard]] paxos::DurableState durable() const;

  // A hash of the state, relative to `now`. Replicas with equal fingerprints give equal outputs for
  // equal inputs from then on, except for ticket numbers and the counters of status(). With
  // `classes` this holds under the conditions of TimeClasses.
  [[nodiscard]] Fingerprint fingerprint(Instant now,
                                        std::optional<TimeClasses> classes = std::nullopt) const;

  // Checks that the protocol allows the current state. The simulator calls it after every step.
  void check_invariants() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace paxledger::engine
