#include "core/kv/changes/recent_changes.hpp"

#include <algorithm>
#include <utility>

namespace paxledger::kv {

void RecentChanges::add(Change change, ClusterTime now) {
  std::uint64_t bytes = sizeof(Kept);
  if (change.before.get() != nullptr) bytes += Tree::memory_of(change.before->totals());
  bytes_ += bytes;
  changes_.push_back({std::move(change), now, bytes});
}

void RecentChanges::trim(std::uint64_t bytes_max, ClusterTime now, std::vector<Tree>& released) {
  constexpr std::size_t kAhead = 8;
  // After a pause all are too old at once. Freeing them is spread over several blocks.
  std::size_t aged_max = 4096;
  for (; !changes_.empty(); changes_.pop_front(), ++trimmed_) {
    Kept& oldest = changes_.front();
    if (bytes_ <= bytes_max && (oldest.time.plus(kAgeMax) >= now || aged_max-- == 0)) return;
    if (changes_.size() > kAhead) {
      const Change& soon = changes_[kAhead].change;
      __builtin_prefetch(soon.before.get(), 1);
      __builtin_prefetch(soon.after.get(), 1);
    }
    if (!sorted_runs_.empty()) sorted_runs_.erase(trimmed_ / kRunChanges);
    bytes_ -= oldest.bytes;
    oldest_ = oldest.change.revision;
    if (oldest.change.is_of_range()) released.emplace_back(std::move(oldest.change.before));
  }
}

std::uint64_t RecentChanges::position_of(Revision revision) const {
  const auto later = std::ranges::partition_point(
      changes_, [revision](const Kept& kept) { return kept.change.revision <= revision; });
  return trimmed_ + static_cast<std::uint64_t>(later - changes_.begin());
}

void RecentChanges::rewind(Rewinding& state, std::uint64_t position) const {
  while (state.position > position) changes_[--state.position - trimmed_].change.undo(state.tree);
}

}  // namespace paxledger::kv
