// What the upkeep of a node reports: the source of `status`, the metrics and the alerts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace paxledger::upkeep {

// A range of the history that the node should keep, and cannot read or cannot vouch for.
struct Hole {
  enum class Part : std::uint8_t {
    blocks,
    index,  // with the outcomes
    base,   // `first` and `last` are both its height
  };
  enum class State : std::uint8_t {
    filling,      // The node fetches or derives it.
    waiting,      // The node needs disk space, or a peer that is silent, too old or wrong.
    lost,         // All peers have answered, and none has it.
    unconfirmed,  // The node serves a copy from less than a majority, and signs no answer from it.
  };

  Part part = Part::blocks;
  State state = State::filling;
  Height first;
  Height last;
  // The times of the blocks before and after the range, if the node has them.
  std::optional<Timestamp> after;
  std::optional<Timestamp> before;
};

// What a node knows of the kept messages, whose bytes are in its blocks (core/kv/runs/run.hpp).
struct KeptMessages {
  enum class State : std::uint8_t {
    unknown,   // The upkeep has not seen the state yet.
    complete,  // No hole that the node knows of has a kept message.
    copying,   // It lacks blocks from the pin on, and a peer that it hears may have them.
    waiting,   // It lacks kept messages that only a silent peer can have.
    lost,      // It has all that any node has, but not all.
  };
  // The kept messages of one topic that no node has.
  struct Loss {
    std::string topic;
    std::uint64_t count = 0;  // A part of a large message counts as one.
    Revision first;
    Revision last;
  };
  static constexpr std::size_t kLossesMax = 16;

  State state = State::unknown;
  std::optional<Height> pin;     // empty: no message is kept
  std::uint64_t lost_count = 0;  // of all topics
  std::vector<Loss> losses;      // of the first kLossesMax topics
  std::string carry_obstacle;    // why this leader cannot free the blocks that should go
};

struct Status {
  static constexpr std::size_t kHolesMax = 64;

  // --- what the node holds
  Height first_block;
  Height pruned;                   // the block of the last kv::Prune that it has carried out
  std::optional<Timestamp> since;  // the time of the first block that has an index
  std::uint64_t plain_bytes = 0;   // of the block files, before compression
  std::uint64_t block_bytes = 0;   // as they are stored
  std::uint64_t index_bytes = 0;
  std::uint64_t free_bytes = 0;  // of the file system

  // --- what it lacks
  std::vector<Hole> holes;  // at most kHolesMax
  // Set while a new node copies the history below its snapshot. `holes` is not empty then.
  std::optional<std::uint32_t> copied_percent;
  bool derives_history = false;
  // The lowest number of nodes that hold a part of the history which this node should keep. Silent
  // nodes do not count. Empty while a peer that runs has not said what it holds.
  std::optional<std::uint32_t> copies;
  bool has_last_copy = false;  // The node holds a part that no peer it hears is known to hold.
  // Peers that sent blocks, an index or values that this node refused, since its start.
  std::vector<NodeId> wrong_peers;
  KeptMessages messages;

  // --- failures; each text is empty once the same work has succeeded
  std::string snapshot_error;
  std::string pruning_error;
  std::string repair_error;
  std::string scrub_error;

  // --- the scrub and backups
  std::optional<Duration> scrub_interval;      // empty: the scrub is off
  std::optional<Timestamp> scrub_completed;    // also by `verify`
  std::optional<std::uint32_t> scrub_percent;  // set while it runs
  std::optional<Timestamp> last_backup;        // that any node was told of

  // --- counters since the start of the process
  struct Counters {
    std::uint64_t files_repaired = 0;
    std::uint64_t bytes_fetched = 0;  // from peers, to fill holes
    std::uint64_t bytes_scrubbed = 0;
    std::uint64_t bytes_carried = 0;  // by this node as the leader
    std::uint64_t cleanups = 0;       // its commands kv::Carry and kv::DropFinished
    std::uint64_t snapshots_written = 0;
    std::uint64_t snapshot_failures = 0;
    std::uint64_t pruning_failures = 0;
  };
  Counters counters;
};

}  // namespace paxledger::upkeep
