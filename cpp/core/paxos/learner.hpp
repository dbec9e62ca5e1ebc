// The learner: finds out which accepted values are chosen.
#pragma once

#include <optional>

#include "base/ids.hpp"
#include "base/state_hasher.hpp"
#include "core/paxos/acceptor.hpp"
#include "core/paxos/ballot.hpp"
#include "core/paxos/hash_messages.hpp"

namespace paxledger::paxos {

// The leader announces up to which slot it has applied, so the values up to there are chosen. What
// a follower accepted at such a slot is the chosen value only if it accepted it under the leader's
// ballot. Otherwise the follower fetches the block.
class Learner {
 public:
  void hear(Ballot ballot, Slot applied) {
    if (ballot < ballot_) return;
    if (ballot > ballot_) {
      ballot_ = ballot;
      slot_ = applied;
    } else if (applied > slot_) {
      slot_ = applied;
    }
    if (applied > highest_) highest_ = applied;
  }

  // The chosen value of `slot`, if this node has it and knows that it is chosen.
  [[nodiscard]] std::optional<Value> chosen_at(Slot slot, const Acceptor& acceptor) const {
    if (slot > slot_) return std::nullopt;
    const AcceptedValue* accepted = acceptor.at(slot);
    if (accepted == nullptr || accepted->ballot != ballot_) return std::nullopt;
    return accepted->value;
  }

  // The highest slot that a leader has announced.
  [[nodiscard]] Slot highest() const { return highest_; }

  void hash_into(StateHasher& hasher) const {
    const auto& [ballot, slot, highest] = *this;
    hasher.add(ballot, slot, highest);
  }

 private:
  Ballot ballot_;
  Slot slot_;
  Slot highest_;
};

}  // namespace paxledger::paxos
