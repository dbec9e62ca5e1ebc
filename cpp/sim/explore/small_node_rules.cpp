// The rules on one node of a small world.

#include <algorithm>

#include "base/invariant.hpp"
#include "core/ledger/chain.hpp"
#include "sim/checks/safety.hpp"
#include "sim/explore/small_node.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

namespace {

std::string at_slot(Slot slot) {
  return " at slot " + std::to_string(slot.value());
}

}  // namespace

void SmallNode::check_record(const paxos::DurableRecord& record, Effects& effects) {
  paxos::Ballot ballot;
  if (const auto* promise = std::get_if<paxos::PromiseRecord>(&record)) {
    ballot = promise->ballot;
  } else if (const auto* accept = std::get_if<paxos::AcceptRecord>(&record)) {
    ballot = accept->ballot;
    // A single voter sends no Accept.
    if (ballot.node == self_) note_proposal({accept->slot, ballot}, accept->value, effects);
  } else {
    return;
  }
  const paxos::Ballot before = std::max(recorded_, promised_);
  if (ballot < before) {
    violated(effects, "promise",
             describe(record) + " after " + to_string(before) + " was promised");
  }
  recorded_ = std::max(recorded_, ballot);
}

void SmallNode::note_proposal(const Place& place, const paxos::Value& value, Effects& effects) {
  const auto& [slot, ballot] = place;
  const auto [entry, is_new] = proposed_.emplace(place, value);
  if (!is_new && !(entry->second == value)) {
    violated(effects, "value", "two values under ballot " + to_string(ballot) + at_slot(slot));
  }
  for (const auto& [other, its_value] : proposed_) {
    if (other.second != ballot || other.first >= slot) continue;
    if (!changes_voters(ballot.epoch, its_value)) continue;
    violated(effects, "members", "proposes above a change of the voters" + at_slot(slot));
  }
}

void SmallNode::check_vote(const paxos::Message& message, const paxos::Ballot& ballot,
                           Effects& effects) const {
  const Epoch epoch = membership().epoch();
  // An answer may leave late, after the node has applied a change.
  if (ballot.epoch < epoch) return;
  const bool has_begun = Height(synced_) >= replica_.applied().epoch_began();
  if (ballot.epoch == epoch && has_begun && membership().contains(self_)) return;
  violated(effects, "members",
           "votes where it is no voter, or before that is on its disk: " + describe(message));
}

// The same rules as in SafetyCheck::message_leaves().
void SmallNode::leave(paxos::Envelope envelope, Effects& effects) {
  if (auto* promise = std::get_if<paxos::Promise>(&envelope.message);
      promise != nullptr && settings_->bug == WorldBug::hidden_change) {
    std::erase_if(promise->accepted, [](const paxos::AcceptedValue& accepted) {
      return changes_voters(accepted.ballot.epoch, accepted.value);
    });
  }
  // Health only decides who runs when, and what is sent again. An exploration tries that anyway.
  if (auto* heartbeat = std::get_if<paxos::Heartbeat>(&envelope.message)) heartbeat->health.reset();
  const paxos::Message& message = envelope.message;
  paxos::Ballot told;
  if (const auto* promise = std::get_if<paxos::Promise>(&message)) {
    told = promise->ballot;
    check_vote(message, told, effects);
  } else if (const auto* prepare = std::get_if<paxos::Prepare>(&message)) {
    told = prepare->ballot;
    check_vote(message, told, effects);
  } else if (const auto* accept = std::get_if<paxos::Accept>(&message)) {
    told = accept->ballot;
    note_proposal({accept->slot, told}, accept->value, effects);
  } else if (const auto* accepted = std::get_if<paxos::Accepted>(&message)) {
    told = accepted->ballot;
    check_vote(message, told, effects);
    check_accepted(*accepted, effects);
  }
  if (durable_.promised < told) {
    violated(effects, "durable", "sends what is not in its log: " + describe(message));
  }
  promised_ = std::max(promised_, told);
  effects.sent.push_back(std::move(envelope));
}

void SmallNode::check_accepted(const paxos::Accepted& accepted, Effects& effects) const {
  // A node may confirm an applied slot without a record.
  if (height_of(accepted.slot) <= Height(held_)) return;
  const auto held = durable_.accepted.find(accepted.slot);
  const bool covered = held != durable_.accepted.end() && held->second.ballot >= accepted.ballot &&
                       votes_.contains({accepted.slot, accepted.ballot});
  if (!covered) {
    violated(effects, "durable",
             "sends an acceptance that is not in its log: " + describe(paxos::Message(accepted)));
  }
}

void SmallNode::take_block(const ledger::Block& block, Effects& effects) {
  const std::string which =
      "block " + std::to_string(block.header.height.value()) + " " + describe_block(block);
  if (block.header.height != Height(held_ + 1) ||
      block.header.previous != decided_[held_ - 1].hash) {
    violated(effects, "chain", which + " does not follow on block " + std::to_string(held_));
    return;
  }
  ++held_;
  if (held_ > decided_.size()) {
    decided_.push_back(block);
    note_outcomes(block);
    effects.decided = true;
  } else if (decided_[held_ - 1].hash != block.hash) {
    violated(effects, "chain", which + " was " + describe_block(decided_[held_ - 1]) + " before");
  }
}

// Every command is a put in its own session, so its first copy makes the change.
void SmallNode::note_outcomes(const ledger::Block& block) {
  const auto ops = ledger::split_ops(block.ops.view(), block.header.op_count);
  invariant(ops.ok(), "the ops of a decided block can be split");
  for (const auto bytes : *ops) {
    for (std::size_t i = 0; i < outcomes_.size(); ++i) {
      if (settings_->commands[i].view() != bytes || outcomes_[i] != Revision(0)) continue;
      const auto before = *std::max_element(outcomes_.begin(), outcomes_.end());
      outcomes_[i] = before.next();
    }
  }
}

void SmallNode::check_revision(Effects& effects) const {
  if (held_ < decided_.size()) return;
  const Revision expected =
      outcomes_.empty() ? Revision(0) : *std::max_element(outcomes_.begin(), outcomes_.end());
  const Revision revision = replica_.applied().store().revision();
  if (revision == expected) return;
  violated(effects, "exactly-once",
           "the chain holds " + std::to_string(expected.value()) +
               " commands, and the map has revision " + std::to_string(revision.value()));
}

void SmallNode::violated(Effects& effects, const std::string& rule, const std::string& text) const {
  if (effects.violation.empty()) {
    effects.violation = rule + ": node " + name(self_) + ": " + text;
  }
}

}  // namespace paxledger::sim
