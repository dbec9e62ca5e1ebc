// What one node knows about checkpoints beyond the log (docs/decisions/0027).
//
//  1. The leader logs `begin_checkpoint`. After that block, each node copies its tree.
//  2. Each node hashes the copy in the background, signs the digests, and votes to the leader.
//  3. The leader logs `checkpoint`, with the digests on which a majority of the voters agrees.
//  4. Each node compares. If its own are equal, the copy is *verified*: proofs and snapshots are
//     made from it. If not, the node stops serving and rebuilds its state.
//  5. The copy holds every value that is overwritten later. So a node under load soon drops its
//     tree, unless clients ask for proofs. The next proof then needs a new checkpoint.
#pragma once

#include <map>
#include <optional>

#include "engine/io.hpp"
#include "engine/state_copy.hpp"

namespace paxledger::engine {

struct Checkpoints {
  std::optional<StateCopy> hashing;
  std::optional<StateHashed> hashed;  // the newest result
  std::optional<StateCopy> verified;  // the newest
  Height wanted;                      // a checkpoint at this height or above is needed
  Instant keep_tree_until;            // for more proofs
  Instant announce_key_after;

  std::optional<Height> wrong_at;  // this node's state differs from the logged checkpoint
  Instant rebuild_after;

  // As leader.
  std::map<NodeId, StateHashed> votes;  // the newest of each node
  Slot proposed;                        // of the last command for a checkpoint
  Instant pause_until;                  // for more votes, and before the next checkpoint

  [[nodiscard]] Height hashed_height() const {
    return hashed ? hashed->checkpoint.height : Height(0);
  }
  [[nodiscard]] Height verified_height() const { return verified ? verified->height() : Height(0); }
  // The tree of a checkpoint is never empty: it has the entries of the engine.
  [[nodiscard]] bool has_tree() const { return verified && verified->tree.size() > 0; }

  // Nothing that an exploration does makes a state wrong.
  void hash_into(StateHasher& hasher) const {
    hasher.add(hashing, hashed_height(), verified, has_tree(), keep_tree_until, wanted,
               announce_key_after, wrong_at, proposed, pause_until, votes.size());
    for (const auto& [node, vote] : votes) hasher.add(node, vote.checkpoint.height);
  }
};

// The snapshots of one node: on its disk, being written, being sent, and being fetched.
struct Snapshots {
  Height newest;                    // on disk
  std::uint64_t history_bytes = 0;  // at the last attempt to write one
  bool is_writing = false;

  Height in_use;  // the oldest that a peer fetches
  Instant in_use_until;

  struct Fetch {
    NodeId peer;
    paxos::FetchSnapshot next;
    Instant progressed_at;
    Instant resend_at;  // never, while a piece is being stored
  };
  std::optional<Fetch> fetch;

  void hash_into(StateHasher& hasher) const {
    hasher.add(newest, history_bytes, is_writing, in_use, in_use_until, fetch.has_value());
    if (!fetch) return;
    const auto& [peer, next, progressed_at, resend_at] = *fetch;
    hasher.add(peer, next.height, next.offset, progressed_at, resend_at);
  }
};

}  // namespace paxledger::engine
