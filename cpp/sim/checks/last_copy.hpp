// Finds out whether the disks of a cluster together still hold its history.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/disk/inventory.hpp"

namespace paxledger::sim {

struct OldValue {
  Inventory::Value value;
  Height height;  // of the block that wrote it
};

struct HistoryPart {
  enum class Kind : std::uint8_t { block, index, value };

  Height height;
  Kind kind = Kind::block;
  std::string key{};  // of a value

  [[nodiscard]] std::string text() const;
  auto operator<=>(const HistoryPart&) const = default;
};

// Returns the parts of the history from block `first` on that no disk has. `values` are those that
// the keys had before that block. A value needs a base, or its block and the index of that block,
// which may be on different disks.
[[nodiscard]] std::vector<HistoryPart> find_lost_parts(const std::vector<Inventory>& disks,
                                                       Height first,
                                                       const std::vector<OldValue>& values);

// Returns the parts that one disk had `before` a fault, and that no disk has in a file or can
// derive from its files afterwards. Such a part may still return from the memory or the log of a
// node.
[[nodiscard]] std::vector<HistoryPart> find_taken_parts(const Inventory& before,
                                                        const std::vector<Inventory>& disks);

// Whether the `others` have a good copy of all that one disk has `before` damage, and lacks
// `after`.
[[nodiscard]] bool has_other_copies(const Inventory& before, const Inventory& after,
                                    const std::vector<Inventory>& others);

}  // namespace paxledger::sim
