// Finds out which history is right when nodes report different ones.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/state_hasher.hpp"
#include "core/engine/step.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::engine {

// Suppose that somebody rewrites the files of node 3, in a cluster of three, so that all its hashes
// match. Every heartbeat carries the hash of the sender's newest block, so nodes 1 and 2 notice
// that node 3 has another history. The history that a majority of all nodes confirms is right: node
// 3 discards its own and fetches theirs.
//
// A node confirms the blocks that it derived itself, or found on its disk when it started. It does
// not confirm blocks that it fetched. Otherwise node 2, if it was behind, could fetch the forged
// blocks from node 3, and both would outvote node 1.
//
// The nodes that vote here are those of the configuration. A forged history could name others.
//
// While node 2 is down, neither node 1 nor node 3 has a majority. The history is then disputed:
// both refuse reads and commands until node 2 returns or an operator removes the wrong node. If
// node 2 returns without the disputed blocks, it applies them only if a majority confirms them
// (may_apply()).
//
// Invariants:
//  1. A peer counts for this history or against it, never both.
//  2. confirmed() stays below fetched blocks until confirm_copies() accepts them.
class HistoryVotes {
 public:
  explicit HistoryVotes(std::size_t nodes) : nodes_(nodes) {}
  // The configuration has these nodes now.
  void set_nodes(const std::vector<NodeId>& nodes);
  [[nodiscard]] std::size_t quorum() const { return nodes_ / 2 + 1; }

  // The block at `height` was fetched and applied.
  void on_copied(Height height);
  // The height up to which this node confirms its history. `own`: its newest block.
  [[nodiscard]] Height confirmed(Height own) const { return copies_ ? copies_->below : own; }

  // Returns the height of the last call. The caller compares the heads of peers between the two.
  [[nodiscard]] Height reach(Height own) { return std::exchange(reached_, own); }
  // `peer` reported a head at a height that this node has reached. `own`: the hash of this node's
  // block there, if it is still in memory. Returns whether this is a new difference.
  bool compare(NodeId peer, const paxos::Heartbeat& report, std::optional<Digest> own);
  // The chain of `peer` differs from this node's at height `at` or below. Returns whether this is a
  // new difference.
  bool contradict(NodeId peer, Height at, Height confirmed);

  [[nodiscard]] bool contradicts(NodeId peer) const { return differing_.contains(peer); }
  // The lowest height at which a difference was seen.
  [[nodiscard]] std::optional<Height> first_conflict() const;
  // A majority of all nodes confirms another history: discard this one.
  [[nodiscard]] bool is_outvoted() const;
  // A peer has another history, and no majority confirms this one: refuse reads and commands.
  [[nodiscard]] bool is_disputed(Height own) const;

  // The history of a peer is disputed, and this node's own blocks belong to both versions.
  [[nodiscard]] bool fits_both_versions(const paxos::Heartbeat& peer) const {
    return peer.disputed && !first_conflict();
  }
  // Whether `run`, blocks of `message`, may become part of this node's history.
  [[nodiscard]] bool may_apply(NodeId from, const std::vector<ledger::Block>& run,
                               const paxos::Blocks& message, const Step& step);

  void hash_into(StateHasher& hasher) const;

 private:
  struct Report {
    Height at;         // in equal_: the highest compared height; in differing_: the lowest
    Height confirmed;  // by the peer
    void hash_into(StateHasher& hasher) const { hasher.add(at, confirmed); }
  };
  struct Copies {
    Height below;  // the newest block that is not a copy
    Height newest;
  };
  // Confirms the copies once a majority of other nodes does, or once no node can have other blocks.
  void confirm_copies();

  std::size_t nodes_;
  std::map<NodeId, Report> equal_;
  std::map<NodeId, Report> differing_;
  std::optional<Copies> copies_;
  Height reached_;
  Height refused_at_;  // first of the blocks that may_apply() refused last
};

}  // namespace paxledger::engine
