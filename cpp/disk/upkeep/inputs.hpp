// What the upkeep is given: its options, the stores of the node, and news of the replica.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "core/engine/replica.hpp"
#include "core/kv/commands/prune.hpp"
#include "disk/storage/blocks/block_store.hpp"
#include "disk/storage/blocks/pruning.hpp"
#include "disk/storage/directory.hpp"
#include "disk/storage/snapshots/snapshot_store.hpp"
#include "disk/upkeep/status.hpp"

namespace paxledger::upkeep {

// The simulator makes all sizes and times small.
struct Options {
  storage::Archive archive;
  std::optional<Duration> scrub_interval;  // empty: no scrub
  // The time between two calls of Upkeep::tick(). Timeouts and back-offs are multiples of it.
  Duration tick = std::chrono::seconds(1);
  std::size_t message_bytes = std::size_t{256} << 10;  // about the size of an answer to a peer
  std::size_t snapshot_piece_bytes = storage::kSnapshotPieceBytes;
  std::uint64_t compressed_piece_bytes = storage::kCompressedPieceBytes;
  std::uint64_t reserve_bytes = 0;       // disk space that a repair of the history leaves free
  std::uint64_t copy_reserve_bytes = 0;  // the same for blocks that the node never had, if more
  std::uint64_t checkpoint_bytes = 0;    // as in Limits
  std::uint64_t first_request_id = 1;    // must differ at each start of the node
  Status::Counters counters;             // initial values, kept when a node reopens its files
};

// All of them outlive the upkeep.
struct Stores {
  storage::Disk& disk;
  storage::DataDirectory& directory;
  storage::BlockStore& blocks;
  storage::SnapshotStore& snapshots;
};

// The state of the replica at one tick.
struct Situation {
  struct Peer {
    NodeId node;
    bool is_heard = false;
    bool leads = false;

    bool operator==(const Peer&) const = default;
  };

  Timestamp wall;
  engine::Retention retention;
  kv::PruneMark mark;
  // Whole files below it go too, because the disk is too full to log or to learn of a kv::Prune.
  Height urgent_first;
  std::vector<Peer> peers;
  std::size_t quorum = 1;
  Height peers_height;  // the highest head of a peer that is heard, and has room for its blocks
  bool is_catching_up = true;  // The replica lacks recent blocks, or does not vote yet.
  bool is_disk_full = false;
  bool may_compress = false;
  Instant taken_at;  // The wall clock showed `wall` then.
  std::size_t voters = 0;
  std::optional<std::size_t> rank;  // voters with a lower id; empty unless this node is a voter
  std::uint64_t data_bytes = 0;     // memory that the keys and values take
  bool leads = false;
  Height pin = storage::kHeightMax;  // the lowest block with a kept message, if there is one
  Height asked_first;                // An operator is about to prune the blocks below it.

  [[nodiscard]] bool has_pin() const { return pin != storage::kHeightMax; }

  [[nodiscard]] static Situation of(const engine::Replica& replica, Instant now, Timestamp wall);
  // The two steps of of(). The second passes all pages of the run lists.
  [[nodiscard]] static Situation without_pin(const engine::Replica& replica, Instant now,
                                             Timestamp wall);
  void find_pin(const engine::Replica& replica);
};

}  // namespace paxledger::upkeep
