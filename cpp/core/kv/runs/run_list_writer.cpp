#include "core/kv/runs/run_list_writer.hpp"

#include <algorithm>

namespace paxledger::kv {
namespace {

// Replaces what the runs have of the range by `added`, and appends it to `removed`.
void splice(std::vector<Run>& runs, NumberRange range, const Run& added,
            std::vector<Run>& removed) {
  const auto begin = std::ranges::lower_bound(runs, range.first, {}, &Run::last);
  const auto end = std::ranges::upper_bound(begin, runs.end(), range.last, {}, &Run::first);
  std::vector<Run> pieces{added};
  if (begin != end) {
    pieces = {begin->slice({begin->first, number_before(range.first)}), added,
              std::prev(end)->slice({range.last.next(), kNumberMax})};
  }
  std::erase_if(pieces, [](const Run& piece) { return piece.count == 0; });
  for (auto each = begin; each != end; ++each) removed.push_back(each->slice(range));
  runs.insert(runs.erase(begin, end), pieces.begin(), pieces.end());
}

}  // namespace

RunPage RunListWriter::head() const {
  const auto entry = writes_.find(list_.page_key(kHeadBound));
  return entry ? RunPage::of(*entry) : RunPage();
}

void RunListWriter::put(const Run& run) {
  invariant(run.count > 0 && kAllNumbers.contains(run.first), "a run has messages with numbers");
  RunPage newest = head();
  const bool is_new = newest.summary == RunSummary();
  if (is_new) newest.summary.began = number_before(run.first);
  replace(run.numbers(), run, newest);
  newest.summary.count += run.count;
  newest.summary.bytes += run.bytes;
  newest.summary.newest = std::max(newest.summary.newest, run.last());
  store(std::move(newest));
}

std::vector<Run> RunListWriter::drop(NumberRange range) {
  RunPage newest = head();
  std::vector<Run> dropped = replace(range.intersection(kAllNumbers), {}, newest);
  if (dropped.empty()) return dropped;
  newest.summary.dropped_through = std::max(newest.summary.dropped_through, dropped.back().last());
  store(std::move(newest));
  return dropped;
}

void RunListWriter::set_history(const RunSummary& summary) {
  RunPage newest = head();
  newest.summary.began = summary.began;
  newest.summary.dropped_through = summary.dropped_through;
  newest.summary.lost = summary.lost;
  newest.summary.newest = std::max({newest.summary.newest, summary.dropped_through, Revision(1)});
  store(std::move(newest));
}

std::vector<Run> RunListWriter::replace(NumberRange range, const Run& run, RunPage& head) {
  std::vector<Run> removed;
  while (!range.empty()) {
    // No full page has a bound above `newest`, so a publish needs no search.
    auto page = range.first > head.summary.newest ? std::nullopt : list_.page_for(range.first);
    const bool is_head = !page || page->bound == kHeadBound;
    const NumberRange part{range.first, is_head ? range.last : std::min(range.last, page->bound)};
    const std::size_t removed_before = removed.size();
    splice(is_head ? head.runs : page->runs, part, run.count == 0 ? run : run.slice(part), removed);
    if (!is_head && (run.count > 0 || removed.size() > removed_before)) store(std::move(*page));
    range.first = part.last.next();
  }
  for (const Run& each : removed) {
    head.summary.count -= each.count;
    head.summary.bytes -= each.bytes;
  }
  return removed;
}

// Keeps invariant 2. The head gives up a whole page, since only the head grows as a rule.
void RunListWriter::store(RunPage page) {
  const std::string key = list_.page_key(page.bound);
  if (page.runs.empty() && page.bound != kHeadBound) {
    writes_.remove_state(key);
    return writes_.runs().forget(name_, page.bound);
  }
  if (page.runs.size() > kPageRunsMax) {
    const std::size_t count = page.bound == kHeadBound ? kPageRunsMax : kPageRunsMax / 2;
    const auto end = page.runs.begin() + static_cast<std::ptrdiff_t>(count);
    store({.bound = std::prev(end)->last(), .runs = {page.runs.begin(), end}});
    page.runs.erase(page.runs.begin(), end);
  }
  const std::string value = page.encode();
  writes_.put_state(key, value);
  writes_.runs().note(name_, page, Tree::memory_of({key, value}));
}

}  // namespace paxledger::kv
