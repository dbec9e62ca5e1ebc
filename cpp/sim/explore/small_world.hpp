// A small world: a few replicas, the messages between them, and every action that may come next.
//
// Nodes and messages are stored once and named by numbers. The result of a local step (one node,
// one input) is computed once, however many states of the world contain it. So the real code runs
// once for each local step, and interleavings are only numbers.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "sim/explore/small_node.hpp"
#include "sim/explore/small_state.hpp"

namespace paxledger::sim {

// Rules on several nodes, in addition to those of SmallNode:
//  value   one value per (ballot, slot) among all proposals and votes
//  chosen  a block is decided only after a quorum of its epoch accepted its value durably under
//          one ballot
//  chain   equal heights have equal blocks
//  answer  a client is told only results that some node decided
//
// Numbers depend only on the order of the calls. Not thread-safe.
class SmallWorld {
 public:
  SmallWorld(const SmallWorldBounds& bounds, WorldBug bug);

  [[nodiscard]] SmallState initial() const { return initial_; }
  // The node at `place` (that of node 1 is 0).
  [[nodiscard]] const SmallNode& node(const SmallState& state, std::size_t place) const {
    return nodes_[state.nodes[place]];
  }
  // Every action that may be possible, in a fixed order.
  void actions(const SmallState& state, std::vector<SmallAction>& actions) const;
  // Updates `state`. False if the action is not possible here; `state` is invalid then. Not to be
  // called after a violation().
  bool apply(SmallState& state, SmallAction action);

  // The first rule that was broken, or nothing.
  [[nodiscard]] const std::string& violation() const { return violation_; }
  // Describes the action, before it happens in `state`.
  [[nodiscard]] std::string describe(const SmallState& state, SmallAction action) const;

  [[nodiscard]] std::size_t local_steps() const { return steps_.size(); }

 private:
  struct Flight {
    NodeId from;
    NodeId to;
    paxos::Message message;
  };
  // What is_obsolete() needs of a message, and of a node.
  struct MessageSummary {
    enum class Kind : std::uint8_t {
      other,
      question,
      heartbeat,
      promise,
      accepted,
      nack,
      take_over,
      fetch,
      blocks
    };
    explicit MessageSummary(const Flight& flight);

    Kind kind = Kind::other;
    std::uint32_t from;
    std::uint32_t to;
    paxos::Ballot ballot;
    Height height;
  };
  struct NodeSummary {
    engine::Role role;
    paxos::Ballot promised;
    paxos::Ballot promised_durably;
    Height height;
  };
  // The result of one input to one node.
  struct LocalStep {
    std::uint32_t next = 0;
    bool checks = false;  // the rules on several nodes are to be looked at
    std::vector<std::uint32_t> sent;
    std::vector<SmallNode::Effects::Answer> answers;
    std::string violation;
  };

  void elect_the_first();
  std::uint32_t intern(SmallNode node);
  std::uint32_t intern(Flight flight);
  [[nodiscard]] bool is_obsolete(const SmallState& state, std::uint32_t message) const;
  const LocalStep& local(std::uint32_t node, std::uint32_t input,
                         const std::function<SmallNode::Effects(SmallNode&)>& step);
  const LocalStep& write(std::uint32_t node);
  const LocalStep& receive(std::uint32_t node, std::uint32_t message);
  [[nodiscard]] bool is_forged(const paxos::Accept& accept) const;
  // The node at `place` takes the step.
  bool take(SmallState& state, std::size_t place, const LocalStep& step, bool keeps_heartbeats);
  [[nodiscard]] bool may_run(const SmallState& state, std::size_t place) const;
  bool run(SmallState& state, std::size_t place);
  [[nodiscard]] std::vector<std::size_t> supporters(const SmallState& state,
                                                    std::size_t place) const;
  void fall_silent(SmallState& state, std::size_t place);
  // The first message of this name that the step sends there.
  [[nodiscard]] std::optional<std::uint32_t> first_of(const LocalStep& step, NodeId to,
                                                      std::string_view name) const;
  bool deliver(SmallState& state, std::uint32_t message);
  void check_answers(const SmallState& state, const SmallNode& node, const LocalStep& step);
  void check_values(const SmallState& state, const SmallNode& node);
  void check_blocks(const SmallState& state, const SmallNode& node);
  [[nodiscard]] bool is_chosen(const SmallState& state, const ledger::Block& block,
                               const paxos::Membership& voters) const;
  void violated(const std::string& rule, const SmallNode& node, const std::string& text);

  SmallWorldBounds bounds_;
  std::shared_ptr<const SmallWorldSettings> settings_;
  std::deque<SmallNode> nodes_;  // grow, and never move
  std::deque<Flight> messages_;
  std::vector<NodeSummary> node_summaries_;        // by the numbers of nodes
  std::vector<MessageSummary> message_summaries_;  // by the numbers of messages
  std::deque<LocalStep> steps_;
  // Looked up only, never walked.
  struct FingerprintHash {
    std::size_t operator()(const Fingerprint& f) const noexcept { return f.low; }
  };
  std::unordered_map<Fingerprint, std::uint32_t, FingerprintHash> node_numbers_;
  std::unordered_map<std::string, std::uint32_t> message_numbers_;
  std::unordered_map<std::uint64_t, std::uint32_t> step_numbers_;  // by node and input
  SmallState initial_;
  std::string violation_;
};

}  // namespace paxledger::sim
