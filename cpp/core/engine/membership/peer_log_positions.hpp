// Finds a data directory that was put back to an older state (docs/decisions/0039). Its node has
// forgotten votes, as if it had lost its disk.
//
// Rules:
//  S1. Once a node has voted since its start, its packets say how far its log is durable.
//  S2. A node remembers that of each voter, and tells it in its heartbeats.
//  S3. After a start, a node does not vote before each peer has told it. It waits only for a while
//      once a majority has.
//  S4. A node that has not voted yet is *outdated* if a peer saw its log further than it is, or saw
//      another incarnation vote in a later epoch. It becomes a new incarnation.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "base/state_hasher.hpp"
#include "core/engine/settings.hpp"
#include "core/paxos/election.hpp"
#include "core/paxos/membership.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::engine {

class PeerLogPositions {
 public:
  // `log_position`: at the start. A log on a disk begins at 1; with 0, there is nothing to compare,
  // and the node votes at once. `stored`: what all() gave before.
  PeerLogPositions(const Settings& settings, std::uint64_t log_position,
                   std::map<NodeId, paxos::PeerLogPosition> stored);

  // --- of peers ---

  // S2. A position of 0 says nothing.
  void see(paxos::Member voter, std::uint64_t log_position, Epoch epoch) {
    if (log_position > 0) seen_[voter.node] = {voter.incarnation, epoch, log_position};
  }
  [[nodiscard]] paxos::PeerLogPosition of(NodeId peer) const;
  [[nodiscard]] const std::map<NodeId, paxos::PeerLogPosition>& all() const { return seen_; }

  // --- of this node ---

  // S4. Returns whether this has just shown that the node is outdated.
  [[nodiscard]] bool hear(NodeId from, const paxos::PeerLogPosition& seen,
                          const paxos::Membership& membership);
  // S3. Call it after hear(), and as time passes.
  void end_wait_if_due(const paxos::Membership& membership, const paxos::Election& election,
                       Instant now);
  void on_vote() { state_ = State::has_voted; }
  [[nodiscard]] bool may_vote() const {
    return state_ == State::may_vote || state_ == State::has_voted;
  }

  void hash_into(StateHasher& hasher) const;

 private:
  enum class State : std::uint8_t { waits, may_vote, has_voted, outdated };

  paxos::Member self_;
  std::uint64_t log_position_;
  Duration max_wait_;
  State state_;
  std::set<NodeId> reported_;
  Instant waits_until_ = Instant::never();
  std::map<NodeId, paxos::PeerLogPosition> seen_;
};

}  // namespace paxledger::engine
