// The voters of the cluster, and quorums.
#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/invariant.hpp"
#include "base/state_hasher.hpp"

namespace paxledger::paxos {

struct Member {
  NodeId node;
  Incarnation incarnation;
  auto operator<=>(const Member&) const = default;
};

// The log changes it (core/engine/membership/membership_change.hpp); each change begins a new
// epoch.
//
// Invariants: 1. voters() is sorted, and names no node twice. 2. Any two quorums of one epoch
// intersect.
class Membership {
 public:
  Membership(Epoch epoch, std::vector<Member> voters) : epoch_(epoch), voters_(std::move(voters)) {
    std::sort(voters_.begin(), voters_.end());
    invariant(std::adjacent_find(voters_.begin(), voters_.end(),
                                 [](const Member& a, const Member& b) {
                                   return a.node == b.node;
                                 }) == voters_.end(),
              "no voter is named twice");
  }

  // That of a new cluster.
  explicit Membership(const std::vector<NodeId>& nodes)
      : Membership(Epoch(1), with(nodes, kFirstIncarnation)) {}
  // Nodes 1 … count of a new cluster.
  static Membership of(std::uint32_t count) {
    std::vector<NodeId> nodes;
    for (std::uint32_t i = 1; i <= count; ++i) nodes.emplace_back(i);
    return Membership(nodes);
  }
  // For a node that has not read the log yet: it knows other nodes, but ignores their votes.
  static Membership unknown(const std::vector<NodeId>& nodes) {
    return {Epoch(0), with(nodes, Incarnation(0))};
  }

  [[nodiscard]] Epoch epoch() const { return epoch_; }
  [[nodiscard]] const std::vector<Member>& voters() const { return voters_; }
  [[nodiscard]] std::size_t quorum_size() const { return voters_.size() / 2 + 1; }
  [[nodiscard]] bool contains(const Member& member) const {
    return std::binary_search(voters_.begin(), voters_.end(), member);
  }
  // Whatever its incarnation.
  [[nodiscard]] bool contains(NodeId node) const {
    return std::any_of(voters_.begin(), voters_.end(),
                       [node](const Member& voter) { return voter.node == node; });
  }
  [[nodiscard]] bool is_quorum(const std::set<NodeId>& nodes) const {
    return static_cast<std::size_t>(std::count_if(nodes.begin(), nodes.end(), [this](NodeId node) {
             return contains(node);
           })) >= quorum_size();
  }

  bool operator==(const Membership&) const = default;

  void hash_into(StateHasher& hasher) const {
    const auto& [epoch, voters] = *this;
    hasher.add(epoch, voters.size());
    for (const auto& [node, incarnation] : voters) hasher.add(node, incarnation);
  }

 private:
  static std::vector<Member> with(const std::vector<NodeId>& nodes, Incarnation incarnation) {
    std::vector<Member> members;
    members.reserve(nodes.size());
    for (const NodeId node : nodes) members.push_back({node, incarnation});
    return members;
  }

  Epoch epoch_;
  std::vector<Member> voters_;
};

}  // namespace paxledger::paxos
