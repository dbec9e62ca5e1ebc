// Ballots: the proposal numbers of Paxos.
#pragma once

#include <compare>
#include <string>

#include "base/ids.hpp"

namespace paxledger::paxos {

// Paxos Made Simple §2.2 asks for distinct, totally ordered proposal numbers. A ballot is
// (epoch, round, node), compared in that order. Each node owns one ballot of every round, and every
// ballot of a new membership is above those of the memberships before.
struct Ballot {
  Epoch epoch;
  Round round;
  NodeId node;

  auto operator<=>(const Ballot&) const = default;

  // Nothing was promised in this epoch.
  [[nodiscard]] bool is_none() const { return round == Round(0); }
};

// "1.7.2" is round 7 of node 2 in epoch 1.
[[nodiscard]] std::string to_string(const Ballot& ballot);

}  // namespace paxledger::paxos
