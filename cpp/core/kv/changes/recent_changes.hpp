// The last changes of a tree, for watches and to go back to earlier revisions. No command depends
// on them.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string_view>
#include <vector>

#include "core/kv/changes/change_page.hpp"
#include "core/kv/transactions/write_transaction.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

// Invariants:
//  1. It has every change above the revision oldest().
//  2. After trim(), what it keeps alive takes at most `bytes_max`, and is at most kAgeMax old.
//     Sorted runs add 16 bytes per change.
class RecentChanges {
 public:
  static constexpr std::uint64_t kAgeMax = 600'000'000;  // microseconds

  // `revision`: that of the tree.
  explicit RecentChanges(Revision revision = {}) : oldest_(revision) {}

  void add(Change change, ClusterTime now);
  // What takes long to free goes to `released`.
  void trim(std::uint64_t bytes_max, ClusterTime now, std::vector<Tree>& released);

  [[nodiscard]] Revision oldest() const { return oldest_; }

  // The next changes for a watch; perhaps none, if many others come first. Adds what it costs to
  // `work`. `newest`: the revision of the tree. Precondition: the query begins above oldest().
  [[nodiscard]] ChangePage page(const ChangeQuery& query, Revision newest, std::size_t bytes_goal,
                                std::uint64_t& work) const;

  // A tree on its way back.
  struct Rewinding {
    Tree tree;
    std::uint64_t position = 0;  // changes in the tree, counted from the first ever added
  };
  // The position of the tree that has all changes, and of that at a revision from oldest() on.
  [[nodiscard]] std::uint64_t end() const { return trimmed_ + changes_.size(); }
  [[nodiscard]] std::uint64_t position_of(Revision revision) const;
  // Undoes changes down to `position`. Precondition: that is of a revision from oldest() on.
  void rewind(Rewinding& state, std::uint64_t position) const;

 private:
  struct Kept {
    Change change;
    ClusterTime time;
    std::uint64_t bytes = 0;
  };

  // When a node dies, thousands of watches ask another for the same changes, and want none of them.
  // So they search a run of changes by key, instead of looking at each.
  static constexpr std::uint64_t kRunChanges = 512;
  struct SortedRun {
    std::vector<std::string_view> keys;  // The changes own their bytes.
    std::vector<NodePointer> deleted_ranges;
  };
  // Returns the position of the first change from `position` on that may be in the range.
  [[nodiscard]] std::uint64_t skip_unrelated(std::uint64_t position, const KeyRange& range,
                                             std::uint64_t work_end, std::uint64_t& work) const;
  [[nodiscard]] const SortedRun& sorted_run(std::uint64_t number, std::uint64_t& work) const;

  std::deque<Kept> changes_;
  std::uint64_t trimmed_ = 0;
  std::uint64_t bytes_ = 0;
  Revision oldest_;
  // By position / kRunChanges. A run is sorted when a watch first needs it, and is forgotten when
  // it loses a change.
  mutable std::map<std::uint64_t, SortedRun> sorted_runs_;
};

}  // namespace paxledger::kv
