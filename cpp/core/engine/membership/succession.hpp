// A leader hands the lead to a chosen voter (docs/decisions/0103).
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/engine/consensus/health.hpp"
#include "core/engine/step.hpp"
#include "core/paxos/leader.hpp"

namespace paxledger::engine {

// An operator names the successor, or the configuration prefers one. The leader stops proposing,
// waits until the successor has accepted all slots, and sends it TakeOver. The successor then needs
// no blocks and recovers no values, so writes pause for about two commits.
//
// Invariants:
//  1. The leader pauses for at most two election timeouts. If it still leads then, it resumes.
//  2. An operator gets one answer, by the deadline.
//  3. Only a leader that is not preferred hands over by itself, and only to a node that says that
//     it is preferred. So nodes with different configurations cannot pass the lead back and forth.
//  4. That node must have been healthy for ten election timeouts of this leadership. The wait
//     doubles, up to five times, while the lead does not stay with the preferred nodes.
class Succession {
 public:
  // What the replica knows about the peers, beside their heartbeats.
  struct Knowledge {
    const HealthWatch& health;
    Height earlier_height;  // of the leader, one or two election timeouts ago
  };

  [[nodiscard]] bool is_under_way() const { return attempt_.has_value(); }
  [[nodiscard]] bool pauses_proposals() const { return attempt_ && attempt_->drains; }
  [[nodiscard]] Instant next_deadline() const;

  // Precondition of these three: this node leads, and nothing is under way.
  void plan(const LeadWanted& input, const Knowledge& known, const Step& step);
  // Call it at each heartbeat.
  void watch_preferred(const Knowledge& known, const Step& step);
  // The process is about to stop, so `node` is asked at once.
  void plan_at_once(NodeId node, const Step& step);

  // Call it at each heartbeat, in any role. The next leader may be any node, so each counts how
  // often the lead goes to a preferred one.
  void watch_leader(const Step& step);

  // The node to send TakeOver to now, or kNobody. Precondition: is_under_way().
  [[nodiscard]] NodeId take_due(const paxos::Leader& leader, const Step& step);
  // Ends an attempt that has succeeded or failed. Precondition: is_under_way().
  void settle(bool leads, const Step& step);
  // Ends the attempt, if there is one, and answers the operator.
  void end(ErrorCode code, std::string message, const Step& step);

  // Another leader has asked this node to take over, so no preferred node has failed.
  void on_asked_to_lead() { doublings_ = 0; }
  void on_leadership_ended() { healthy_since_.clear(); }

 private:
  struct Attempt {
    NodeId successor;
    paxos::Ballot ballot;  // of this node as the leader
    bool drains = true;
    Instant resumes_at;  // if this node still leads then, the attempt has failed
    Instant expires;     // the same for an attempt after which nobody leads
    std::optional<Instant> asked_at;
    std::optional<RequestKey> request;  // of an operator who waits
  };

  // Why `node` cannot take over now; empty if it can.
  [[nodiscard]] static std::string obstacle(NodeId node, const Knowledge& known, const Step& step);
  void count_return(Instant now);
  void begin(NodeId successor, const Step& step);

  std::optional<Attempt> attempt_;
  std::map<NodeId, Instant> healthy_since_;  // of the preferred voters
  int doublings_ = 0;
  Instant preferred_at_;        // when the lead was last handed to a preferred node
  bool follows_other_ = false;  // the last leader that this node saw was another, not preferred
};

}  // namespace paxledger::engine
