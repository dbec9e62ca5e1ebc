// Reads one stretch (files/stretch.hpp) from one node.
//
// It first reads all changes. Then it needs the value that each changed key had at the beginning,
// and tries the cheapest source first: the earlier stretches of this run, the differences of the
// stretch, and one lookup for each key that is left.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "client/transport/client.hpp"
#include "tools/backup/files/stretch.hpp"

namespace paxledger::backup {

inline constexpr std::size_t kStretchBytesMax = std::size_t{16} << 20;

// Remembers what the last stretches have left in their keys.
//
// Invariants:
//  1. Each entry is true at the end of the last stretch that was added.
//  2. It takes at most 64 MiB, beside that stretch.
class KnownValues {
 public:
  using Value = std::optional<kv::Difference::Before>;  // Nothing means that the key was deleted.

  void add(const Stretch& stretch);
  // Returns null unless it knows the key at this revision.
  [[nodiscard]] const Value* find(std::string_view key, Revision at) const;

 private:
  struct Known {
    SharedBytes key;  // It owns the bytes of the key in the map.
    Revision changed;
    Value value;
  };

  std::unordered_map<std::string_view, Known> known_;
  Revision at_;
  std::size_t bytes_ = 0;
};

struct StretchRequest {
  Revision since;
  Revision until;
  bool accepts_holes = false;  // An earlier value that the node is repairing counts as lost.
};

// A stretch without its notes.
struct ReadStretch {
  Stretch stretch;
  std::size_t bytes = 0;      // of memory
  bool has_met_hole = false;  // The node could not read an earlier value.
};

// Errors: too_large, above kStretchBytesMax, unless it has one revision; those of calls.
[[nodiscard]] Result<ReadStretch> read_stretch(client::Client& client,
                                               const client::CallOptions& call,
                                               const StretchRequest& request,
                                               const KnownValues& known);

}  // namespace paxledger::backup
