// Reader::follow(): the changes for a watch that the memory of the node no longer has.
#include <algorithm>

#include "history/reader.hpp"
#include "kv/user.hpp"

namespace paxledger::history {
namespace {

kv::Entry entry_of(const kv::PastChange& change) {
  return {change.key.view(), change.value ? change.value->view() : "",
          change.created,    change.revision,
          change.version,    change.lease};
}

}  // namespace

Result<kv::PastChange> Reader::describe_previous(const Found& found, Revision floor) {
  const KeyChange& change = found.change;
  if (change.previous <= floor) {
    return Error{ErrorCode::pruned, "the value that \"" + printable(found.key) +
                                        "\" had before revision " +
                                        std::to_string(change.revision.value()) + " is pruned"};
  }
  return describe(
      part_of(change.previous),
      {found.key,
       {.revision = change.previous, .created = change.created, .version = change.version - 1}});
}

std::uint16_t Reader::order_of(std::string_view key) const {
  // Of several deletes, the first one found the key.
  const auto named = block_.writes.find(key);
  for (const auto& [range, order] : block_.deleted_ranges) {
    if (named != block_.writes.end() && named->second.order < order) break;
    if (range.contains(key) && !kv::is_system_key(key)) return order;
  }
  return named == block_.writes.end() ? 0 : named->second.order;
}

Result<kv::ChangePage> Reader::follow(const kv::ChangeQuery& query, Revision newest,
                                      std::size_t bytes_goal) {
  constexpr std::size_t kChangesMax = 4096;
  const auto floor = find_floor();
  if (!floor) return floor.error();
  const kv::PastPlace& from = *query.from;
  if (from.revision <= *floor) return pruned_through(*floor);

  Reader earlier(store_, blocks_);  // keeps its own block open
  kv::ChangePageWriter writer(bytes_goal);
  Revision through(from.revision.value() - 1);
  for (std::size_t parts = 0; through < newest && may_search_after(parts) && writer.empty();
       ++parts) {
    const std::size_t part = part_of(through.next());
    const auto found = search(part, query.range, {from, newest.next(), true}, kChangesMax);
    if (!found) return found.error();
    through = std::min(store_.span(part).revision, newest);
    for (const Found& each : *found) {
      const bool is_last = &each == &found->back() && found->size() == kChangesMax;
      const bool has_previous = query.previous && each.change.previous != Revision(0);
      const bool is_spent = block_bytes_ + earlier.block_bytes_ >= kBlockBytesMax;
      if (!writer.empty() &&
          (is_last || is_spent || (has_previous && each.change.previous <= *floor))) {
        writer.end_before(each.change.revision, each.key);
        break;
      }
      const auto change = describe(part, each);
      if (!change) return change.error();
      const auto before = has_previous ? earlier.describe_previous(each, *floor) : kv::PastChange();
      if (!before) return before.error();
      kv::WatchedChange watched{
          entry_of(*change), !change->value, change->expired, {}, order_of(each.key)};
      if (has_previous) watched.previous = entry_of(*before);
      if (!writer.add(watched)) break;
    }
  }
  return writer.finish(through);
}

}  // namespace paxledger::history
