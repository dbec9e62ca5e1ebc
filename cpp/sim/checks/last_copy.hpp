// Finds out whether the disks of a cluster together still hold its history.
#pragma once

#include <string>
#include <vector>

#include "sim/disk/inventory.hpp"

namespace paxledger::sim {

struct OldValue {
  Inventory::Value value;
  Height height;  // of the block that wrote it
};

// Names a part of the history from block `first` on that no disk has; empty if there is none.
// `values` are those that the keys had before that block.
[[nodiscard]] std::string find_lost_part(const std::vector<Inventory>& disks, Height first,
                                         const std::vector<OldValue>& values);

// Whether the `others` have a good copy of all that one disk has `before` damage, and lacks
// `after`.
[[nodiscard]] bool has_other_copies(const Inventory& before, const Inventory& after,
                                    const std::vector<Inventory>& others);

}  // namespace paxledger::sim
