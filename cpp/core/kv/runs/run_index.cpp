#include "core/kv/runs/run_index.hpp"

#include <algorithm>

#include "core/kv/runs/published.hpp"

namespace paxledger::kv {
namespace {

void keep_lowest(std::optional<Height>& lowest, std::optional<Height> other) {
  if (other && (!lowest || *other < *lowest)) lowest = other;
}

}  // namespace

std::optional<Height> RunIndex::List::pin() const {
  std::optional<Height> lowest;
  for (const Page& page : pages) {
    if (page.count > 0) keep_lowest(lowest, page.lowest);
  }
  return lowest;
}

void RunIndex::load(const Tree& tree) {
  for (auto cursor = tree.seek(kRunsPrefix); const auto entry = cursor.next();) {
    if (!entry->key.starts_with(kRunsPrefix)) return;
    note(list_of_page(entry->key), RunPage::of(*entry), Tree::memory_of(*entry));
  }
}

void RunIndex::replace(List& list, const Page& before, const Page& after) {
  for (Totals* const totals : {&list.totals, &totals_}) {
    totals->count = totals->count + after.count - before.count;
    totals->bytes = totals->bytes + after.bytes - before.bytes;
    totals->memory_bytes = totals->memory_bytes + after.memory_bytes - before.memory_bytes;
  }
}

void RunIndex::note(std::string_view list, const RunPage& page, std::uint64_t memory_bytes) {
  Page sums{.bound = page.bound, .memory_bytes = static_cast<std::uint32_t>(memory_bytes)};
  for (const Run& run : page.runs) {
    sums.lowest = sums.count == 0 ? run.at.height : std::min(sums.lowest, run.at.height);
    sums.count += run.count;
    sums.bytes += run.bytes;
  }
  const auto [found, is_new] = lists_.try_emplace(published_key_of(list));
  List& its = found->second;
  if (is_new) its.name = list;
  auto place = std::ranges::lower_bound(its.pages, page.bound, {}, &Page::bound);
  if (place == its.pages.end() || place->bound != page.bound) place = its.pages.emplace(place);
  replace(its, std::exchange(*place, sums), sums);
}

void RunIndex::forget(std::string_view list, Revision bound) {
  List& its = lists_.at(published_key_of(list));
  const auto place = std::ranges::lower_bound(its.pages, bound, {}, &Page::bound);
  invariant(place != its.pages.end() && place->bound == bound, "the index has each page");
  replace(its, *place, {});
  its.pages.erase(place);
}

Tree RunIndex::remove_lists(Tree& tree, std::string_view first, std::string_view last) {
  const auto begin = lists_.lower_bound(first);
  const auto end = lists_.upper_bound(last);
  if (begin == end) return {};
  const KeyRange pages{RunList(tree, begin->second.name).page_key(Revision(0)),
                       RunList(tree, std::prev(end)->second.name).page_key(kHeadBound) + '\0'};
  for (auto each = begin; each != end; ++each) {
    totals_.count -= each->second.totals.count;
    totals_.bytes -= each->second.totals.bytes;
    totals_.memory_bytes -= each->second.totals.memory_bytes;
  }
  lists_.erase(begin, end);
  return Tree(tree.cut(pages));
}

const RunIndex::List* RunIndex::find(std::string_view list) const {
  const auto found = lists_.find(published_key_of(list));
  return found == lists_.end() ? nullptr : &found->second;
}

RunIndex::Totals RunIndex::totals_of(std::string_view list) const {
  const List* const its = find(list);
  return its == nullptr ? Totals() : its->totals;
}

std::optional<Height> RunIndex::pin() const {
  std::optional<Height> lowest;
  for (const auto& [key, list] : lists_) keep_lowest(lowest, list.pin());
  return lowest;
}

std::uint64_t RunIndex::count_after(const Tree& tree, std::string_view list,
                                    Revision number) const {
  const List* const its = find(list);
  if (its == nullptr || number >= kNumberMax) return 0;
  // The head has the highest bound, so there is such a page.
  const auto own = std::ranges::upper_bound(its->pages, number, {}, &Page::bound);
  std::uint64_t count = RunList(tree, list).count_in({number.next(), own->bound});
  for (auto later = std::next(own); later != its->pages.end(); ++later) count += later->count;
  return count;
}

}  // namespace paxledger::kv
