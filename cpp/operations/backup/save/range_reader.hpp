// Reads one range (files/range.hpp) from one node.
//
// It first reads all changes. Then it needs the value that each changed key had at the beginning,
// and tries the cheapest source first: the earlier ranges of this run, the differences of the
// range, and one lookup for each key that is left.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "client/transport/client.hpp"
#include "operations/backup/files/history_range.hpp"

namespace paxledger::backup {

inline constexpr std::size_t kRangeBytesMax = std::size_t{16} << 20;

// Remembers what the last ranges have left in their keys.
//
// Invariants:
//  1. Each entry is true at the end of the last range that was added.
//  2. It takes at most 64 MiB, beside that range.
class KnownValues {
 public:
  using Value = std::optional<kv::Difference::Before>;  // Nothing means that the key was deleted.

  void add(const HistoryRange& range);
  // Returns null unless it knows the key at this revision.
  [[nodiscard]] const Value* find(std::string_view key, Revision at) const;

 private:
  struct Known {
    SharedBytes key;  // owns the bytes of the key in the map
    Revision changed;
    Value value;
  };

  std::unordered_map<std::string_view, Known> known_;
  Revision at_;
  std::size_t bytes_ = 0;
};

struct RangeRequest {
  Revision since;
  Revision until;
  bool accepts_holes = false;  // An earlier value that the node is repairing counts as lost.
};

// A range without its notes.
struct ReadRange {
  HistoryRange range;
  std::size_t bytes = 0;      // of memory
  bool has_met_hole = false;  // The node could not read an earlier value.
};

// Errors: too_large, above kRangeBytesMax, unless it has one revision; those of calls.
[[nodiscard]] Result<ReadRange> read_range(client::Client& client, const client::CallOptions& call,
                                           const RangeRequest& request, const KnownValues& known);

}  // namespace paxledger::backup
