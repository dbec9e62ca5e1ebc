// Asks the other nodes, and knows what each of them holds.
#pragma once

#include <map>
#include <variant>

#include "disk/upkeep/context.hpp"
#include "disk/upkeep/peers/messages.hpp"
#include "disk/upkeep/stamp.hpp"

namespace paxledger::upkeep {

// One question is open at a time, so a node never has more than one answer of a peer on its way.
// The wait for an answer doubles with each one that is missed.
class Peers {
 public:
  explicit Peers(Context& context)
      : context_(context),
        next_id_(context.options.first_request_id),
        vanished_(context.disk, context.paths.root, ".vanished") {}

  struct Peer {
    Situation::Peer seen;
    std::optional<Holdings> holdings;  // kept while the peer is silent
    bool is_current = false;           // The peer has sent `holdings` since it was last silent.
    bool knows_ours = false;
    std::uint64_t told_id = 0;  // of the holdings that this node has sent it last
    Instant tell_at;
    int missed_answers = 0;
    int missed_holdings = 0;

    [[nodiscard]] bool can_answer() const { return seen.is_heard; }
  };
  [[nodiscard]] const std::map<NodeId, Peer>& all() const { return peers_; }
  // Rises when a peer returns or holds something else. What has failed may succeed then.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  // Where the history began on a peer that lost it, or left, before this node had copied it.
  [[nodiscard]] Height first_vanished() const {
    return Height(vanished_.value().value_or(kHeightMax.value()));
  }
  // A peer has pruned the blocks below this height because of a logged kv::Prune; 0 if none has.
  [[nodiscard]] Height pruned_by_mark() const;
  // Tells whether there are peers, and none of them has or wants the part that this hole lacks.
  [[nodiscard]] bool have_all_pruned(const Hole& hole) const;
  // Returns those that can answer, the best source first. The leader has other work.
  [[nodiscard]] std::vector<NodeId> reachable() const;

  // Call it at each tick.
  void follow_situation();
  // Tells the peers what this node holds: when it changes, until they answer, and now and then.
  void announce(Holdings own);
  void on_holdings(NodeId from, const paxos::UpkeepMessage& message, Holdings holdings);
  void on_answer(NodeId from, const paxos::UpkeepMessage& message, Message answer);

  // Gives the answers of the expected kind that arrive in time.
  template <class Answer>
  Task<std::map<NodeId, Answer>> ask(const std::vector<NodeId>& nodes, const Message& question) {
    send_question(nodes, question);
    while (awaits_answers()) co_await context_.next_event();
    std::map<NodeId, Answer> answers;
    for (auto& [node, message] : take_answers()) {
      if (auto* const answer = std::get_if<Answer>(&message))
        answers.emplace(node, std::move(*answer));
    }
    co_return answers;
  }

  // Names a peer in the log and in the status.
  void accuse(NodeId node, const std::string& what);

 private:
  void note_vanished(const Peer& peer);
  void send_question(const std::vector<NodeId>& nodes, const Message& question);
  [[nodiscard]] bool awaits_answers() const;
  std::map<NodeId, Message> take_answers();

  Context& context_;
  std::map<NodeId, Peer> peers_;
  std::uint64_t changes_ = 0;
  std::uint64_t next_id_;
  Stamp vanished_;

  Holdings own_;
  std::uint64_t own_id_ = 0;

  std::uint64_t question_id_ = 0;
  std::map<NodeId, Instant> deadlines_;  // of the answers that are still to come
  std::map<NodeId, Message> answers_;
};

}  // namespace paxledger::upkeep
