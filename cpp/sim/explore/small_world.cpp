#include "sim/explore/small_world.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "network/wire/peer/peer_messages.hpp"
#include "sim/checks/broken_invariant.hpp"
#include "sim/checks/safety.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

namespace {

using Action = SmallAction::Kind;

// Inputs of a node; the upper bits of an input code.
enum class Input : std::uint32_t {
  message,
  write,
  sync,
  tick,
  silence,
  timer,
  propose,
  change,
  crash,
  heartbeat
};

std::uint32_t code(Input input, std::uint32_t argument = 0) {
  return static_cast<std::uint32_t>(input) << 28 | argument;
}

void add_sorted(std::vector<std::uint32_t>& numbers, std::uint32_t number) {
  numbers.insert(std::upper_bound(numbers.begin(), numbers.end(), number), number);
}

void remove_sorted(std::vector<std::uint32_t>& numbers, std::uint32_t number) {
  const auto found = std::lower_bound(numbers.begin(), numbers.end(), number);
  invariant(found != numbers.end() && *found == number, "only a message in flight is taken out");
  numbers.erase(found);
}

std::uint32_t index_of(std::size_t size) {
  invariant(size < (std::size_t{1} << 28), "names of a small world have 28 bits");
  return static_cast<std::uint32_t>(size);
}

}  // namespace

// --- names -----------------------------------------------------------------------------------

SmallWorld::SmallWorld(const SmallWorldBounds& bounds, WorldBug bug)
    : bounds_(bounds),
      settings_(std::make_shared<const SmallWorldSettings>(bounds.nodes, bounds.commands, bug)) {
  invariant(bounds.complaint().empty(), "the bounds of a small world are checked before");
  for (std::uint32_t i = 1; i <= bounds.nodes; ++i) {
    initial_.nodes.push_back(intern(SmallNode(settings_, NodeId(i))));
  }
  if (!bounds.cold) elect_the_first();
}

void SmallWorld::elect_the_first() {
  const auto settle = [&] {
    while (true) {
      const auto writes = std::find_if(initial_.nodes.begin(), initial_.nodes.end(),
                                       [&](auto each) { return nodes_[each].writing() > 0; });
      if (writes != initial_.nodes.end()) {
        const auto place = static_cast<std::uint32_t>(writes - initial_.nodes.begin());
        apply(initial_, {Action::write, place});
      } else if (!initial_.messages.empty()) {
        apply(initial_, {Action::deliver, initial_.messages.front()});
      } else {
        return;
      }
    }
  };
  apply(initial_, {Action::run, 0});
  settle();
  // The heartbeats of the leader tell what is decided. New voters must have been heard before.
  for (std::uint32_t place = 0; place < (bounds_.changes > 0 ? bounds_.nodes : 1); ++place) {
    apply(initial_, {Action::tick, place});
    settle();
  }
  initial_.candidacies = 0;
  initial_.timers = 0;
  invariant(nodes_[initial_.nodes[0]].role() == engine::Role::leader || !violation_.empty(),
            "a cluster without faults elects the node that runs");
}

std::uint32_t SmallWorld::intern(SmallNode node) {
  const auto [place, is_new] =
      node_numbers_.try_emplace(node.fingerprint(), index_of(nodes_.size()));
  if (is_new) {
    node_summaries_.push_back(
        {node.role(), node.promised(), node.promised_durably(), node.height()});
    nodes_.push_back(std::move(node));
  }
  return place->second;
}

std::uint32_t SmallWorld::intern(Flight flight) {
  const auto [place, is_new] = message_numbers_.try_emplace(
      wire::encode_packet({settings_->cluster, flight.from, flight.to, {}}, {&flight.message, 1}),
      index_of(messages_.size()));
  if (is_new) {
    message_summaries_.emplace_back(flight);
    messages_.push_back(std::move(flight));
  }
  return place->second;
}

// --- local steps -----------------------------------------------------------------------------

const SmallWorld::LocalStep& SmallWorld::local(
    std::uint32_t node, std::uint32_t input,
    const std::function<SmallNode::Effects(SmallNode&)>& step) {
  const auto [place, is_new] = step_numbers_.try_emplace(std::uint64_t{node} << 32 | input,
                                                         static_cast<std::uint32_t>(steps_.size()));
  if (!is_new) return steps_[place->second];
  LocalStep& result = steps_.emplace_back();
  SmallNode copy = nodes_[node];
  SmallNode::Effects effects;
  try {
    const CatchInvariants catching;
    effects = step(copy);
  } catch (const BrokenInvariant& broken) {
    effects.violation = "invariant: node " + name(copy.self()) + ": " + broken.what();
  }
  result.checks = effects.decided || effects.voted;
  result.answers = std::move(effects.answers);
  result.violation = std::move(effects.violation);
  for (auto& [to, message] : effects.sent) {
    const auto* accept = std::get_if<paxos::Accept>(&message);
    if (accept != nullptr && is_forged(*accept)) {
      result.sent.push_back(
          intern(Flight{to, copy.self(), paxos::Accepted{accept->ballot, accept->slot}}));
    }
    result.sent.push_back(intern(Flight{copy.self(), to, std::move(message)}));
  }
  result.next = intern(std::move(copy));
  return result;
}

const SmallWorld::LocalStep& SmallWorld::receive(std::uint32_t node, std::uint32_t message) {
  return local(node, code(Input::message, message), [&](SmallNode& copy) {
    return copy.receive(messages_[message].from, messages_[message].message);
  });
}

const SmallWorld::LocalStep& SmallWorld::write(std::uint32_t node) {
  return local(node, code(Input::write), [](SmallNode& copy) { return copy.complete_write(); });
}

// Whether a planted bug answers the Accept before its receiver does.
bool SmallWorld::is_forged(const paxos::Accept& accept) const {
  return settings_->bug == WorldBug::phantom_vote ||
         (settings_->bug == WorldBug::hasty_change &&
          changes_voters(accept.ballot.epoch, accept.value));
}

namespace {

// The leader that decided a change tells it with its last heartbeat, and with nothing else.
bool ends_epoch(const paxos::Heartbeat& heartbeat, const SmallNode& sender) {
  return heartbeat.leading && heartbeat.promised.epoch < sender.membership().epoch();
}

}  // namespace

bool SmallWorld::take(SmallState& state, std::size_t place, const LocalStep& step,
                      bool keeps_heartbeats) {
  state.nodes[place] = step.next;
  const SmallNode& node = nodes_[step.next];
  for (const std::uint32_t sent : step.sent) {
    const paxos::Message& message = messages_[sent].message;
    // run() plays whole elections. Unwanted heartbeats are lost at once.
    if (std::holds_alternative<paxos::PreVote>(message)) continue;
    if (std::holds_alternative<paxos::PreVoteReply>(message)) continue;
    const auto* heartbeat = std::get_if<paxos::Heartbeat>(&message);
    if (heartbeat != nullptr && !keeps_heartbeats && !ends_epoch(*heartbeat, node)) continue;
    add_sorted(state.messages, sent);
  }
  if (step.checks) {
    check_values(state, node);
    check_blocks(state, node);
  }
  if (!step.answers.empty()) check_answers(state, node, step);
  if (!step.violation.empty() && violation_.empty()) violation_ = step.violation;
  if (!bounds_.slow_logs && node.role() == engine::Role::follower && node.writing() > 0) {
    return take(state, place, write(step.next), keeps_heartbeats);
  }
  if (!bounds_.late_messages) {
    std::erase_if(state.messages,
                  [&](std::uint32_t message) { return is_obsolete(state, message); });
  }
  return true;
}

bool SmallWorld::deliver(SmallState& state, std::uint32_t message) {
  const std::size_t place = messages_[message].to.value() - 1;
  return take(state, place, receive(state.nodes[place], message), false);
}

// The nodes that vote when the node at `place` runs: the followers, and the candidates if there are
// too few followers. Leaders never vote.
std::vector<std::size_t> SmallWorld::supporters(const SmallState& state, std::size_t place) const {
  std::vector<std::size_t> followers;
  std::vector<std::size_t> all;
  const paxos::Membership& voters = nodes_[state.nodes[place]].membership();
  for (std::size_t peer = 0; peer < state.nodes.size(); ++peer) {
    const engine::Role role = nodes_[state.nodes[peer]].role();
    if (peer == place || role == engine::Role::leader) continue;
    if (!voters.contains(nodes_[state.nodes[peer]].self())) continue;
    all.push_back(peer);
    if (role == engine::Role::follower) followers.push_back(peer);
  }
  return followers.size() + 1 >= voters.quorum_size() ? followers : all;
}

void SmallWorld::fall_silent(SmallState& state, std::size_t place) {
  const auto silence = [](SmallNode& node) {
    node.fall_silent();
    return SmallNode::Effects{};
  };
  take(state, place, local(state.nodes[place], code(Input::silence), silence), false);
}

std::optional<std::uint32_t> SmallWorld::first_of(const LocalStep& step, NodeId to,
                                                  std::string_view name) const {
  const auto found = std::find_if(step.sent.begin(), step.sent.end(), [&](std::uint32_t sent) {
    return messages_[sent].to == to &&
           std::string_view(paxos::name_of(messages_[sent].message)) == name;
  });
  if (found == step.sent.end()) return std::nullopt;
  return *found;
}

// Plays an election. The node at `place` hears no leader for an election timeout, and its timer
// fires first. Its supporters hear no leader either, and answer its pre-vote at once. Each part is
// a step that the node could take. A current leader is cut off from all this.
bool SmallWorld::run(SmallState& state, std::size_t place) {
  if (nodes_[state.nodes[place]].role() == engine::Role::leader) return false;
  const auto peers = supporters(state, place);
  const LocalStep* fired = nullptr;
  const auto asks = [&](std::size_t peer) {
    return first_of(*fired, NodeId(static_cast<std::uint32_t>(peer + 1)), "PreVote");
  };
  // A candidate first gives up, and runs again when its timer fires once more.
  for (int attempt = 0; attempt < 2; ++attempt) {
    fall_silent(state, place);
    for (const std::size_t peer : peers) {
      const std::uint32_t from = state.nodes[peer];
      const auto hear = [&](SmallNode& node) {
        return node.receive(nodes_[from].self(), nodes_[from].heartbeat());
      };
      take(state, place, local(state.nodes[place], code(Input::heartbeat, from), hear), false);
    }
    fired = &local(state.nodes[place], code(Input::timer),
                   [](SmallNode& node) { return node.fire_timer(); });
    take(state, place, *fired, false);
    if (!peers.empty() && asks(peers.front())) break;
  }
  for (const std::size_t peer : peers) {
    const auto question = asks(peer);
    if (!question) return false;
    fall_silent(state, peer);
    const LocalStep& answered = receive(state.nodes[peer], *question);
    take(state, peer, answered, false);
    const auto reply = first_of(answered, nodes_[state.nodes[place]].self(), "PreVoteReply");
    if (reply) deliver(state, *reply);
  }
  return nodes_[state.nodes[place]].role() == engine::Role::candidate;
}

// --- actions ---------------------------------------------------------------------------------

// Only node 1 may run first. Nodes differ only in their ids, and ids only order ballots of equal
// rounds, whose candidates run in any order.
bool SmallWorld::may_run(const SmallState& state, std::size_t place) const {
  const bool only_the_first = bounds_.cold && state.candidacies == 0 && !bounds_.any_first;
  return state.candidacies < bounds_.candidacies && place < (only_the_first ? 1 : bounds_.leaders);
}

void SmallWorld::actions(const SmallState& state, std::vector<SmallAction>& actions) const {
  actions.clear();
  for (std::size_t i = 0; i < state.messages.size(); ++i) {
    const std::uint32_t message = state.messages[i];
    if (i > 0 && state.messages[i - 1] == message) continue;
    actions.emplace_back(Action::deliver, message);
    if (state.duplicates < bounds_.duplicates) actions.emplace_back(Action::duplicate, message);
    if (state.losses < bounds_.losses) actions.emplace_back(Action::drop, message);
  }
  for (std::uint32_t place = 0; place < state.nodes.size(); ++place) {
    const SmallNode& node = nodes_[state.nodes[place]];
    if (node.writing() > 0) actions.emplace_back(Action::write, place);
    if (node.syncing()) actions.emplace_back(Action::sync, place);
    if (state.changes < bounds_.changes && node.role() == engine::Role::leader &&
        node.membership().epoch() == settings_->membership.epoch()) {
      actions.emplace_back(Action::change, place);
    }
    if (state.timers < bounds_.timers) actions.emplace_back(Action::tick, place);
    if (may_run(state, place)) actions.emplace_back(Action::run, place);
    const bool strays = node.role() != engine::Role::leader;
    if (state.commands < bounds_.commands && (!strays || state.strays < bounds_.strays)) {
      actions.emplace_back(Action::propose, place);
    }
    if (state.retries < bounds_.retries && state.commands > 0) {
      actions.emplace_back(Action::retry, place);
    }
    if (state.crashes == bounds_.crashes) continue;
    for (std::size_t survivors = 0; survivors <= node.writing(); ++survivors) {
      actions.emplace_back(Action::crash, CrashArgument::argument(place, survivors, true));
      if (node.has_unsynced_blocks()) {
        actions.emplace_back(Action::crash, CrashArgument::argument(place, survivors, false));
      }
    }
  }
}

bool SmallWorld::apply(SmallState& state, SmallAction action) {
  const std::uint32_t argument = action.argument();
  const auto step = [&](std::size_t place, std::uint32_t input, bool keeps_heartbeats,
                        const std::function<SmallNode::Effects(SmallNode&)>& function) {
    return take(state, place, local(state.nodes[place], input, function), keeps_heartbeats);
  };
  const auto propose = [&](std::uint32_t command) {
    return step(argument, code(Input::propose, command), false,
                [&](SmallNode& node) { return node.propose(command); });
  };
  switch (action.kind()) {
    case Action::deliver:
      remove_sorted(state.messages, argument);
      return deliver(state, argument);
    case Action::duplicate:
      ++state.duplicates;
      return deliver(state, argument);
    case Action::drop:
      ++state.losses;
      remove_sorted(state.messages, argument);
      return true;
    case Action::write:
      return take(state, argument, write(state.nodes[argument]), false);
    case Action::sync:
      return step(argument, code(Input::sync), false,
                  [](SmallNode& node) { return node.complete_sync(); });
    case Action::change:
      ++state.changes;
      return step(argument, code(Input::change), false,
                  [](SmallNode& node) { return node.change_voters(); });
    case Action::tick:
      ++state.timers;
      return step(argument, code(Input::tick), true, [](SmallNode& node) { return node.tick(); });
    case Action::run:
      ++state.candidacies;
      return run(state, argument);
    case Action::propose:
      if (nodes_[state.nodes[argument]].role() != engine::Role::leader) ++state.strays;
      return propose(state.commands++);
    case Action::retry:
      ++state.retries;
      return propose(state.commands - 1u);
    case Action::crash: {
      ++state.crashes;
      const CrashArgument crash(argument);
      return step(crash.place, code(Input::crash, argument), false,
                  [&](SmallNode& node) { return node.crash(crash.survivors, crash.keeps_blocks); });
    }
  }
  return false;
}

}  // namespace paxledger::sim
