// RecentChanges::page(): the changes for a watch.
#include <algorithm>

#include "core/kv/changes/recent_changes.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {
namespace {

// Precondition: the change is of one key.
Entry entry_of(const Change& change) {
  return (change.after.get() == nullptr ? change.before : change.after)->entry();
}

// Collects the changes of one revision that a query wants.
struct Wanted {
  const ChangeQuery& query;
  std::size_t bytes_goal;
  std::uint64_t& work;
  std::vector<WatchedChange> found;

  [[nodiscard]] std::string_view first_key(Revision revision) const {
    return revision == query.from->revision ? std::string_view(query.from->key) : "";
  }

  void add_delete(const Entry& old, const Change& change) {
    found.push_back(
        {{.key = old.key, .revision = change.revision}, true, change.expired, {}, change.order});
    if (query.previous) found.back().previous = old;
  }

  void add(const Change& change) {
    ++work;
    if (change.is_of_range()) return add_range(change);
    const bool deleted = change.after.get() == nullptr;
    const Entry entry = entry_of(change);
    if (!query.range.contains(entry.key) || entry.key < first_key(change.revision)) return;
    if (is_system_key(entry.key) && !is_system_key(query.range.from)) return;
    if (deleted) return add_delete(entry, change);
    found.push_back({.entry = entry, .order = change.order});
    if (query.previous && change.before.get() != nullptr) {
      found.back().previous = change.before->entry();
    }
  }

  // Only as many as overfill a page, which therefore ends before any that is left out.
  void add_range(const Change& change) {
    const Tree deleted(change.before);
    auto cursor =
        deleted.walk(query.range.intersection({std::string(first_key(change.revision)), {}}));
    std::size_t bytes = 0;
    for (std::size_t count = 0; bytes <= bytes_goal || count < 2; ++count, ++work) {
      const auto old = cursor.next();
      if (!old) break;
      add_delete(*old, change);
      bytes += Entry{old->key}.encoded_size();
    }
    work += cursor.steps();
  }
};

}  // namespace

const RecentChanges::SortedRun& RecentChanges::sorted_run(std::uint64_t number,
                                                          std::uint64_t& work) const {
  constexpr std::uint64_t kWorkPerChange = 5;
  const auto [place, is_new] = sorted_runs_.try_emplace(number);
  SortedRun& run = place->second;
  if (!is_new) return run;
  run.keys.reserve(kRunChanges);
  const std::uint64_t first = number * kRunChanges - trimmed_;
  for (std::uint64_t next = first; next < first + kRunChanges; ++next) {
    const Change& change = changes_[next].change;
    if (change.is_of_range()) {
      run.deleted_ranges.push_back(change.before);
    } else {
      run.keys.push_back(entry_of(change).key);
    }
  }
  std::ranges::sort(run.keys);
  work += kWorkPerChange * kRunChanges;
  return run;
}

std::uint64_t RecentChanges::skip_unrelated(std::uint64_t position, const KeyRange& range,
                                            std::uint64_t work_end, std::uint64_t& work) const {
  constexpr std::uint64_t kWorkPerSearch = 10;
  const auto overlaps = [&](const NodePointer& keys) {
    const Tree deleted(keys);
    auto cursor = deleted.walk(range);
    const bool has_key = cursor.next().has_value();
    work += 1 + cursor.steps();
    return has_key;
  };
  // A watch that keeps pace sorts nothing.
  while (position + kRunChanges < end() && work < work_end) {
    const std::uint64_t number = position / kRunChanges;
    if (number * kRunChanges < trimmed_) break;
    const SortedRun& run = sorted_run(number, work);
    work += kWorkPerSearch;
    const auto key = std::ranges::lower_bound(run.keys, std::string_view(range.from));
    if (key != run.keys.end() && range.contains(*key)) break;
    if (std::ranges::any_of(run.deleted_ranges, overlaps)) break;
    position = (number + 1) * kRunChanges;
  }
  return position;
}

ChangePage RecentChanges::page(const ChangeQuery& query, Revision newest, std::size_t bytes_goal,
                               std::uint64_t& work) const {
  constexpr std::uint64_t kWorkMax = 20'000;
  const std::uint64_t work_end = work + kWorkMax;
  ChangePageWriter writer(bytes_goal);
  Wanted wanted{query, bytes_goal, work, {}};
  std::size_t next = position_of(Revision(query.from->revision.value() - 1)) - trimmed_;
  std::uint64_t unsearched_run = 0;
  while (next < changes_.size() && !writer.has_ended()) {
    if (writer.empty() && (trimmed_ + next) / kRunChanges >= unsearched_run) {
      next = skip_unrelated(trimmed_ + next, query.range, work_end, work) - trimmed_;
      unsearched_run = (trimmed_ + next) / kRunChanges + 1;
    }
    const Revision revision = changes_[next].change.revision;
    wanted.found.clear();
    for (; next < changes_.size() && changes_[next].change.revision == revision; ++next) {
      wanted.add(changes_[next].change);
    }
    std::ranges::sort(wanted.found, {}, [](const WatchedChange& each) { return each.entry.key; });
    for (const WatchedChange& change : wanted.found) {
      if (!writer.add(change)) break;
    }
    if (work >= work_end) return writer.finish(revision);
  }
  return writer.finish(newest);
}

}  // namespace paxledger::kv
