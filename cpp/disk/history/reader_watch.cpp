// Reader::follow(): the changes for a watch that the memory of the node no longer has.
//
// It searches the parts from the watch's place forwards, and stops after the first that has
// changes.
#include <algorithm>

#include "base/try.hpp"
#include "disk/history/reader.hpp"

namespace paxledger::history {

Result<kv::ChangePage> Reader::follow(const kv::ChangeQuery& query, Revision newest,
                                      std::size_t bytes_goal) {
  constexpr std::size_t kChangesMax = 4096;
  ASSIGN_OR_RETURN(floor, find_floor());
  const kv::PastPlace& from = *query.from;
  if (from.revision <= floor) return pruned_through(floor);

  kv::ChangePageWriter writer(bytes_goal);
  Revision through(from.revision.value() - 1);
  for (std::size_t parts = 0; through < newest && may_search_after(parts) && writer.empty();
       ++parts) {
    const std::size_t part = part_of(through.next());
    ASSIGN_OR_RETURN(found, search(part, query.range, {from, newest.next(), true}, kChangesMax));
    through = std::min(store_.span(part).revision, newest);
    for (const Found& each : found) {
      // A search that hit its limit may have missed more, so its last change begins the next page.
      const bool is_last = &each == &found.back() && found.size() == kChangesMax;
      const bool has_previous = query.previous && each.change.previous != Revision(0);
      const bool ends = is_last || has_read_enough();
      const auto before = has_previous && (writer.empty() || !ends)
                              ? describe_previous(each.whole())
                              : kv::PastChange();
      // The changes before a lost value come first, and the error with the next page.
      if (!writer.empty() && (ends || (!before && before.error().code == ErrorCode::pruned))) {
        writer.end_before(each.change.revision, each.key);
        break;
      }
      if (!before) return before.error();
      const auto described = describe_in_order(each.whole());
      // If this change lies in a hole, the page ends before it, and the next page gets the error.
      if (!described && described.error().code == ErrorCode::damaged && !writer.empty()) {
        writer.end_before(each.change.revision, each.key);
        break;
      }
      if (!described) return described.error();
      const auto& [change, order] = *described;
      kv::WatchedChange watched{entry_of(change), !change.value, change.expired, {}, order};
      if (has_previous) watched.previous = entry_of(*before);
      if (!writer.add(watched)) break;
    }
  }
  return writer.finish(through);
}

}  // namespace paxledger::history
