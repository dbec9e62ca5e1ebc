// Elections: which peers are heard, whether the leader is healthy, and when to run.
//
// Rules (for partial partitions see OmniPaxos, EuroSys 2023):
//  E1. A node runs only if it votes and hears a majority.
//  E2. Before it spends a ballot, it asks the others (PreVote). A node refuses if it hears a
//      healthy leader, or does not vote. So a node that alone loses the leader disturbs nobody.
//  E3. A leader steps down if it hears no majority, or if no majority reports that it hears the
//      leader: links can fail in one direction only.
//  E4. Timers are randomised.
//  E5. A node whose connection to the leader was closed asks and grants at once, and otherwise
//      follows the leader as before. The nodes take turns by their ids, so that only one runs.
//  E6. A leader that is heard may still fail to commit. A node that has found so grants the
//      pre-vote of a node whose links are tested, and asks itself once its own links are. The
//      leader leads until one of them has a higher ballot.
//  E7. A node whose candidacy has failed, or that would be a bad leader, lets the others run first.
// Nothing here is durable, and safety does not depend on it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/state_hasher.hpp"
#include "base/time.hpp"
#include "core/paxos/ballot.hpp"
#include "core/paxos/membership.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::paxos {

struct ElectionTiming {
  Duration heartbeat_interval;
  Duration election_timeout;
};

// What a node has found out about the leader and itself (core/engine/consensus/health.hpp).
struct Standing {
  bool leader_fails = false;  // E6
  bool challenges = false;    // E6: the leader fails, and this node would do better
  Duration yields_for{0};     // E7: how long the others have to elect a leader without it
};

class Election {
 public:
  // Peers are the other nodes of `membership` until set_peers().
  Election(NodeId self, const Membership& membership, ElectionTiming timing, Seed seed,
           Instant now);

  // All other voters stay peers.
  void set_peers(const std::vector<NodeId>& nodes);
  // A new epoch begins. Its leader is yet to be elected, unless this node was behind.
  void begin_epoch(const Membership& membership, Instant now);

  // --- what this node hears ---
  struct Peer {
    bool ever_heard = false;
    Instant heard_at;
    Incarnation incarnation;
    Instant incarnation_since;  // no other one was heard from then on
    Heartbeat last;             // the newest heartbeat
    // When its connection was closed, unless it was heard well after that.
    std::optional<Instant> closed_at;
    Instant heartbeat_at;  // or when it was heard again after a silence, if that is later
  };
  void on_heard(Member from, Instant now);
  void on_heartbeat(NodeId from, const Heartbeat& heartbeat, Instant now);
  // The peer closed its connection. If this node `lags`, it takes the last turn. Returns a PreVote
  // to answer again: its sender noticed the end of the leader a moment earlier.
  std::optional<PreVote> on_closed(NodeId node, bool lags, Instant now);
  // The peer voted, whatever its last heartbeat said.
  void on_vote(NodeId from) { peers_.at(from).last.non_voting = false; }
  // The owner of `ballot` leads. Returns whether this is a new leader.
  bool on_leader(Ballot ballot, Instant now);
  // The leader, or this node as leader, stepped down.
  void on_leader_gone(Instant now);
  // This node gave a promise: give the candidate time to win.
  void on_promised(Instant now) { rearm(now); }
  // A peer mentioned this round: the next ballot of this node will be above it.
  void on_round(Round round);
  [[nodiscard]] Round highest_round() const { return highest_round_; }

  [[nodiscard]] Epoch epoch() const { return membership_.epoch(); }
  [[nodiscard]] bool hears(NodeId node, Instant now) const;
  // Whether the peer has been heard for three election timeouts, but none of its heartbeats. Then
  // the connection for data works, and the one for all other messages does not.
  [[nodiscard]] bool hears_only_data(NodeId node, Instant now) const;
  [[nodiscard]] bool is_closed(NodeId node) const;
  // The incarnation of a peer that is heard, if no other one was heard for an election timeout.
  [[nodiscard]] std::optional<Incarnation> incarnation_of(NodeId node, Instant now) const;
  // Counts voting peers, and this node if `self_votes`.
  [[nodiscard]] bool hears_quorum(Instant now, bool self_votes) const;
  // E3. Counts the peers that report this node as their leader. True for a new leader, to give them
  // the time to report it. Precondition: this node leads.
  [[nodiscard]] bool is_followed_by_quorum(Instant now, bool self_votes) const;
  [[nodiscard]] NodeId leader() const { return leader_; }
  // The ballot of the newest leader, even if it has stepped down.
  [[nodiscard]] Ballot leader_ballot() const { return leader_ballot_; }
  [[nodiscard]] std::uint64_t leader_changes() const { return leader_changes_; }
  [[nodiscard]] bool hears_healthy_leader(Instant now) const;
  [[nodiscard]] const std::map<NodeId, Peer>& peers() const { return peers_; }

  // --- running ---
  void set_standing(Standing standing, Instant now);
  [[nodiscard]] Instant deadline() const { return deadline_; }
  // The timer is due. Returns the PreVote to send to all peers, if this node may run.
  std::optional<PreVote> on_timer(Instant now, Ballot promised, bool self_votes);
  [[nodiscard]] PreVoteReply answer(const PreVote& asked, Instant now, Ballot promised,
                                    bool self_votes) const;
  // Notes that this node sends `reply`.
  void on_answered(const PreVoteReply& reply, Instant now);
  // Returns whether a majority has granted the pre-vote: run with its ballot.
  bool on_pre_vote_reply(NodeId from, const PreVoteReply& reply);
  // Whether a pre-vote is open, and a voter that was heard has not answered it.
  [[nodiscard]] bool awaits_answers() const { return !grants_.empty() && !unanswered_.empty(); }
  // Returns the voters to ask again: those that have not answered, and were asked `interval` ago.
  [[nodiscard]] std::set<NodeId> take_unanswered(Duration interval, Instant now);
  // The ballot of the current pre-vote.
  [[nodiscard]] Ballot pre_vote_ballot() const { return pre_vote_ballot_; }
  // Above all that this node has heard of.
  [[nodiscard]] Ballot next_ballot() const {
    return {membership_.epoch(), highest_round_.next(), self_};
  }
  // A cluster of one node wins at once.
  [[nodiscard]] bool pre_vote_won() const { return membership_.is_quorum(grants_); }
  void end_pre_vote() { grants_.clear(); }
  // How long a candidacy may make no progress. Doubles with each one that failed since there was a
  // leader: with slow disks, a fixed limit could end every candidacy too early.
  [[nodiscard]] Duration candidacy_timeout() const;
  void on_candidacy_failed(Instant now);

  [[nodiscard]] std::uint64_t started() const { return started_; }

  // Leaves out the counters that nothing depends on.
  void hash_into(StateHasher& hasher) const;

 private:
  // How many nodes run before this one when the leader's connections close.
  [[nodiscard]] std::int64_t turn(bool lags, Instant now) const;
  [[nodiscard]] bool is_tested(NodeId node) const;
  void rearm(Instant now);
  void rearm_within(Instant now, Duration low, Duration high);

  NodeId self_;
  Membership membership_;
  ElectionTiming timing_;
  Prng prng_;
  std::map<NodeId, Peer> peers_;
  NodeId leader_;
  Ballot leader_ballot_;
  std::uint64_t leader_changes_ = 0;
  Instant leader_heard_at_;
  Instant deadline_;
  Round highest_round_;
  Ballot pre_vote_ballot_;
  std::set<NodeId> grants_;
  std::set<NodeId> unanswered_;
  Instant asked_at_;
  std::uint64_t started_ = 0;
  int failed_candidacies_ = 0;  // since there was a leader
  Ballot refused_;              // the last pre-vote that this node refused
  Instant refused_at_;
  Standing standing_;
  Instant vacant_since_;  // since when the others could have elected a leader
};

}  // namespace paxledger::paxos
