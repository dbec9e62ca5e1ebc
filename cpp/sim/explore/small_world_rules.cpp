// The rules on several nodes of a small world, and the words for its actions.

#include <algorithm>
#include <map>
#include <set>

#include "core/engine/membership/membership_change.hpp"
#include "core/engine/writes/batch.hpp"
#include "sim/explore/small_world.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

namespace {

using Action = SmallAction::Kind;

// Returns the voters that decide what follows `block`, if `voters` decided it.
paxos::Membership voters_after(const ledger::Block& block, paxos::Membership voters) {
  const auto ops = ledger::split_ops(block.ops.view(), block.header.op_count);
  for (const auto op : *ops) {
    if (auto next = engine::apply_change(voters.epoch(), op)) voters = std::move(*next);
  }
  return voters;
}

}  // namespace

void SmallWorld::violated(const std::string& rule, const SmallNode& node, const std::string& text) {
  if (violation_.empty()) violation_ = rule + ": node " + name(node.self()) + ": " + text;
}

void SmallWorld::check_answers(const SmallState& state, const SmallNode& node,
                               const LocalStep& step) {
  for (const auto& [command, revision] : step.answers) {
    const bool is_so = std::any_of(state.nodes.begin(), state.nodes.end(), [&](std::uint32_t each) {
      return nodes_[each].outcomes()[command] == revision;
    });
    if (is_so && revision != Revision(0)) continue;
    violated("answer", node,
             "says that " + describe_command(settings_->commands[command].view()) +
                 " came to revision " + std::to_string(revision.value()) +
                 ", and no node decided that");
  }
}

void SmallWorld::check_values(const SmallState& state, const SmallNode& node) {
  for (const auto& [place, value] : node.votes()) {
    const SmallNode& owner = nodes_[state.nodes[place.second.node.value() - 1]];
    const auto proposed = owner.proposed().find(place);
    if (proposed == owner.proposed().end() || !(proposed->second == value)) {
      violated("value", node,
               "accepted " + describe_value(value) + " under ballot " + to_string(place.second) +
                   " at slot " + std::to_string(place.first.value()) +
                   ", which its owner did not propose");
    }
  }
}

void SmallWorld::check_blocks(const SmallState& state, const SmallNode& node) {
  const auto& own = node.decided();
  for (const std::uint32_t other : state.nodes) {
    const auto& blocks = nodes_[other].decided();
    for (std::size_t i = 0; i < std::min(own.size(), blocks.size()); ++i) {
      if (own[i].hash == blocks[i].hash) continue;
      violated("chain", node,
               "decided " + describe_block(own[i]) + " at height " + std::to_string(i + 1) +
                   ", and node " + name(nodes_[other].self()) + " decided " +
                   describe_block(blocks[i]));
      return;
    }
  }
  paxos::Membership voters = settings_->membership;
  for (std::size_t i = 1; i < own.size(); ++i) {
    const bool chosen = is_chosen(state, own[i], voters);
    voters = voters_after(own[i], std::move(voters));
    if (chosen) continue;
    violated("chosen", node,
             "decided " + describe_block(own[i]) + " at height " + std::to_string(i + 1) +
                 " without a quorum that accepted it durably");
  }
}

bool SmallWorld::is_chosen(const SmallState& state, const ledger::Block& block,
                           const paxos::Membership& membership) const {
  const Slot slot = slot_of(block.header.height);
  std::map<paxos::Ballot, std::set<NodeId>> voters;
  for (const std::uint32_t each : state.nodes) {
    const SmallNode& node = nodes_[each];
    for (const auto& [place, value] : node.votes()) {
      if (place.first != slot || place.second.epoch != membership.epoch()) continue;
      const auto batch = engine::decode_batch(value);
      if (batch && batch->ops == block.ops && batch->proposal == block.header.proposal) {
        voters[place.second].insert(node.self());
      }
    }
  }
  return std::any_of(voters.begin(), voters.end(),
                     [&](const auto& entry) { return membership.is_quorum(entry.second); });
}

std::string SmallWorld::describe(const SmallState& state, SmallAction action) const {
  const std::uint32_t argument = action.argument();
  const auto message = [&](const char* what) {
    const Flight& flight = messages_[argument];
    return std::string(what) + " " + name(flight.from) + " -> " + name(flight.to) + " " +
           sim::describe(flight.message);
  };
  const std::string node = name(NodeId((argument & 0xff) + 1));
  const auto command = [&](std::size_t index) {
    return describe_command(settings_->commands[index].view());
  };
  switch (action.kind()) {
    case Action::deliver:
      return message("deliver");
    case Action::duplicate:
      return message("deliver a copy of");
    case Action::drop:
      return message("lose");
    case Action::write:
      return node + " completes a write of its log";
    case Action::sync:
      return node + " has its blocks on its disk";
    case Action::change:
      return "an operator asks " + node + " for other voters";
    case Action::tick:
      return node + " fires its timer";
    case Action::run:
      return node + " hears no leader and runs";
    case Action::propose:
      return "a client of " + node + " asks for " + command(state.commands);
    case Action::retry:
      return "a client of " + node + " asks again for " + command(state.commands - 1u);
    case Action::crash: {
      const CrashArgument crash(argument);
      return node + " crashes, with " + std::to_string(crash.survivors) + " of " +
             std::to_string(nodes_[state.nodes[crash.place]].writing()) + " writes done" +
             (crash.keeps_blocks ? "" : " and its unsynced blocks lost") + ", and starts again";
    }
  }
  return {};
}

}  // namespace paxledger::sim
