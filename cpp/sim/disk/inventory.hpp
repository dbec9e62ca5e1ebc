// What the files of one node really hold, whatever the node believes.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "base/ids.hpp"
#include "disk/storage/directory.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::sim {

// Only what can be read counts. The quarantine does not, because no repair reads it.
struct Inventory {
  using Value = std::pair<std::string, Revision>;  // a key, and the revision that wrote it

  Height first_block{1};
  std::set<Height> blocks;  // with the detached ones
  std::set<Height> stored;  // without them
  std::set<Height> index;
  std::set<Value> base;
  Height snapshot;  // the newest
  Height synced;    // A power failure may take the blocks above it.

  // The first height and the path of the newest damaged file of the history.
  std::pair<Height, std::string> damage;
  bool has_damaged_snapshot = false;
  bool has_detached_blocks = false;

  // Reads all files. Precondition: the disk has no passing faults, as after copy().
  [[nodiscard]] static Inventory of(SimulatedDisk& disk, const storage::DirectoryPaths& paths,
                                    ClusterId cluster);

  [[nodiscard]] bool has_synced(Height height) const {
    return height <= synced && blocks.contains(height);
  }
  // A start drops the index above its snapshot.
  [[nodiscard]] bool keeps_index(Height height) const {
    return height <= snapshot && index.contains(height);
  }
  // Whether a start would find its state and all its blocks.
  [[nodiscard]] bool is_whole() const;
  // For example "blocks 1-7 9-12, index 1-10, snapshot 10, 0 values in the base".
  [[nodiscard]] std::string text() const;
};

}  // namespace paxledger::sim
