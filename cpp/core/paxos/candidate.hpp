// The candidate: phase 1, for all open slots at once.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/state_hasher.hpp"
#include "base/time.hpp"
#include "core/paxos/ballot.hpp"
#include "core/paxos/hash_messages.hpp"
#include "core/paxos/membership.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::paxos {

// Collects promises for one ballot. A promise may come in parts; it counts once the last part is
// here.
//
// Invariant: values() holds, for each slot, the value of the highest ballot among all reports
// (Paxos Made Simple §2.2, P2c).
class Candidate {
 public:
  // `first` is the first slot that this node has not applied.
  Candidate(Ballot ballot, Slot first, Instant now);

  [[nodiscard]] Ballot ballot() const { return ballot_; }
  [[nodiscard]] Slot first() const { return first_; }

  // Returns the Prepare that asks `from` for the next part, if there is one.
  // Precondition: `from` is a voter.
  std::optional<Prepare> on_promise(NodeId from, const Promise& promise);

  // The Prepare that asks `peer` for what it has not reported yet.
  [[nodiscard]] Prepare prepare_for(NodeId peer) const;
  [[nodiscard]] bool has_vote_of(NodeId peer) const { return votes_.contains(peer); }

  [[nodiscard]] bool has_quorum(const Membership& membership) const {
    return membership.is_quorum(votes_);
  }

  // A peer has applied the slots up to here, and does not report them. This node must fetch the
  // blocks before it leads.
  [[nodiscard]] Slot applied_elsewhere() const { return applied_elsewhere_; }
  [[nodiscard]] const std::map<Slot, AcceptedValue>& values() const { return values_; }
  // For the leader that this candidate becomes; values() is empty afterwards.
  [[nodiscard]] std::map<Slot, AcceptedValue> take_values() { return std::move(values_); }
  // How many parts were used, so that the caller can tell whether an answer made progress.
  [[nodiscard]] std::uint64_t parts_taken() const { return parts_taken_; }

  void hash_into(StateHasher& hasher) const {
    const auto& [sent, progressed, ballot, first, applied_elsewhere, votes, next_part, values,
                 parts_taken] = *this;
    hasher.add(sent, progressed, ballot, first, applied_elsewhere, votes, values, parts_taken);
    for (const auto& [node, slot] : next_part) {
      if (!votes.contains(node)) hasher.add(node, slot);
    }
  }

  Instant sent_at;        // of the last round of Prepares
  Instant progressed_at;  // the candidacy ends when it makes no progress for a while

 private:
  Ballot ballot_;
  Slot first_;
  Slot applied_elsewhere_;
  std::set<NodeId> votes_;            // whose report is complete
  std::map<NodeId, Slot> next_part_;  // of each report, where the next part starts
  std::map<Slot, AcceptedValue> values_;
  std::uint64_t parts_taken_ = 0;
};

}  // namespace paxledger::paxos
