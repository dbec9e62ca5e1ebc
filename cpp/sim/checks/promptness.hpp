// Checks that nodes act in time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "core/engine/settings.hpp"
#include "core/paxos/membership.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::sim {

// Checks guarantees whose violation costs only time or memory, so that no other checker would
// notice:
//  leadership   a leader steps down when it has not heard a majority of voters for an election
//               timeout, or when no majority says that it follows
//  outvoted     a node that was told of a higher promise neither leads nor runs
//  election     a node asks for votes only if it votes itself, heard a majority within an election
//               timeout, and has a working disk; it runs only with a ballot that a majority
//               granted, if it led until a membership change, or if the leader asked it to
//  grant        a node that hears a leader refuses pre-votes, unless it has said that the leader
//               fails; one that hears none, or whose connection to it was closed, grants them
//  resend       a candidate asks again for missing promises every resend interval
//  heartbeat    heartbeats say whether their sender leads and votes
//  backlog      the data that waits for a disk is bounded, and a leader that stays at the bound for
//               an election timeout steps down
// All times are those of the node's own clock. Every check returns what is wrong, or nothing.
class PromptnessCheck {
 public:
  // The node before or after an input.
  struct State {
    paxos::Ballot promised;
    bool leads = false;
    bool non_voting = false;
  };

  PromptnessCheck(const Timing& timing, std::uint64_t backlog_bytes_max)
      : timing_(timing), backlog_bytes_max_(backlog_bytes_max) {}

  // `node` starts. It has heard no other node, and nothing waits for its disk.
  void started(NodeId node) { nodes_[node] = {}; }
  // After every step: `node` counts the votes of these voters.
  void stepped(NodeId node, const paxos::Membership& membership, bool leads) {
    OfNode& of = nodes_[node];
    if (leads) of.led_in = membership.epoch();
    if (of.membership.epoch() != membership.epoch()) of.membership = membership;
  }
  // The node is about to take the message.
  void arrived(NodeId node, NodeId from, const paxos::Message& message, const State& before,
               Instant now);
  // The node is about to learn that its connection to `peer` was closed.
  void closed(NodeId node, NodeId peer, Instant now);
  // An input makes the node send this at once.
  [[nodiscard]] std::string says(NodeId node, const paxos::Message& message, const State& before,
                                 const State& after, Instant now) const;
  // The message is sent, at once or because a record is durable now.
  [[nodiscard]] std::string leaves(NodeId node, const paxos::Message& message, Instant now);
  // Records with `value_bytes` of values, the last one of `last_bytes`, now wait for the disk.
  [[nodiscard]] std::string waits(NodeId node, std::uint64_t value_bytes, std::uint64_t last_bytes,
                                  Instant now);
  // Records with values of this many bytes are durable. `idle`: no others wait.
  void is_durable(NodeId node, std::uint64_t value_bytes, bool idle, Instant now);
  // The timer of `node` has fired, and it still leads.
  [[nodiscard]] std::string leads(NodeId node, const paxos::Ballot& ballot, Instant now);
  // The timer of `node` has fired, and it runs with `ballot`.
  [[nodiscard]] std::string runs(NodeId node, const paxos::Ballot& ballot, Instant now) const;

 private:
  struct Peer {
    Instant heard_at;
    bool non_voting = false;  // both by its newest heartbeat
    bool follows = false;
    std::optional<Instant> closed_at;  // until it is heard a heartbeat interval later
  };
  struct OfNode {
    paxos::Membership membership{Epoch(UINT32_MAX), {}};
    std::map<NodeId, Peer> peers;
    paxos::Ballot ballot;          // of the last Prepare that left
    Instant asked_at;              // when it left
    std::set<NodeId> promised_by;  // whose promises to `ballot` came, complete
    std::map<paxos::Ballot, std::set<NodeId>> granted_by;
    paxos::Ballot outvoted;  // the ballot that it had when a peer refused, naming this promise
    paxos::Ballot outvoted_by;
    NodeId leader;                // who led by the newest word that counts, or kNobody
    paxos::Ballot leader_ballot;  // or the one that it has asked promises for since
    Instant leader_heard_at;
    bool said_leader_fails = false;  // in its newest heartbeat
    Epoch led_in;                    // the last epoch in which it led
    // The ballots of the leaders that asked it to take over.
    std::set<paxos::Ballot> asked_by;
    paxos::Ballot asked_with;  // the ballot with which it did
    paxos::Ballot leads_with;  // when its timer last rang, and since when
    Instant leads_since;
    std::uint64_t backlog_bytes = 0;
    std::optional<Instant> backlogged_since;
    std::optional<Instant> disk_moved_at;  // nothing while nothing waits for it
  };

  static void hear_leader(OfNode& of, NodeId leader, const paxos::Ballot& ballot,
                          const State& before, Instant now);
  [[nodiscard]] bool hears_leader(const OfNode& of, Instant now) const;
  [[nodiscard]] bool is_quorum_with(const OfNode& of, bool (*counts)(const Peer&),
                                    Instant now) const;
  [[nodiscard]] std::string check_pre_vote(const OfNode& of, const paxos::PreVoteReply& reply,
                                           bool leads, bool votes, Instant now) const;

  Timing timing_;
  std::uint64_t backlog_bytes_max_;
  std::map<NodeId, OfNode> nodes_;
};

}  // namespace paxledger::sim
