// RecentChanges::page(): the changes for a watch.
#include <algorithm>

#include "core/kv/changes/recent_changes.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {
namespace {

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
    const Entry entry = (deleted ? change.before : change.after)->entry();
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

ChangePage RecentChanges::page(const ChangeQuery& query, Revision newest, std::size_t bytes_goal,
                               std::uint64_t& work) const {
  constexpr std::uint64_t kWorkMax = 20'000;
  const std::uint64_t work_end = work + kWorkMax;
  ChangePageWriter writer(bytes_goal);
  Wanted wanted{query, bytes_goal, work, {}};
  std::size_t next = position_of(Revision(query.from->revision.value() - 1)) - trimmed_;
  while (next < changes_.size() && !writer.has_ended()) {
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
