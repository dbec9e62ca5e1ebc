// Reader::tally(): counts changes from the index alone, without opening a block.
//
// The summaries of the blocks tell when each revision was written, and by whom. One pass over the
// changes of a part then adds each to its second.
#include <algorithm>
#include <ranges>

#include "base/try.hpp"
#include "core/kv/commands/outcome.hpp"
#include "disk/history/reader.hpp"

namespace paxledger::history {
namespace {

kv::ChangeKind kind_of(const KeyChange& change) {
  if (change.deleted) return kv::ChangeKind::deleted;
  return change.previous == Revision(0) ? kv::ChangeKind::created : kv::ChangeKind::changed;
}

}  // namespace

Result<std::vector<Reader::Run>> Reader::runs_of(std::size_t part, Revision after, Revision until) {
  ASSIGN_OR_RETURN(pages, spans(part));
  std::vector<Run> runs;
  const auto add = [&runs](kv::Outcome& outcome, Timestamp time) {
    std::size_t second = 0;
    if (!runs.empty()) {
      const Run& later = runs.back();
      if (later.time == time && later.user == outcome.user) return;
      second = later.second + (kv::second_of(later.time) == kv::second_of(time) ? 0 : 1);
    }
    runs.push_back({outcome.revision, time, second, std::move(outcome.user)});
  };
  for (std::size_t index = pages.size(); index-- > 0;) {
    if (pages[index].before >= until || pages[index].revision <= after) continue;
    RETURN_IF_ERROR(load_page(part, index));
    for (const BlockSummary& block : page_blocks_ | std::views::reverse) {
      ASSIGN_OR_RETURN(outcomes, kv::decode_outcomes(block.outcomes));
      for (kv::Outcome& outcome : outcomes | std::views::reverse) {
        if (outcome.revision > after && outcome.revision <= until) add(outcome, block.time);
      }
    }
  }
  return runs;
}

Result<Revision> Reader::tally(const kv::KeyRange& range, Revision after, Revision until,
                               kv::TallySheet& sheet) {
  ASSIGN_OR_RETURN(floor, find_floor());
  if (until <= floor) return pruned_through(floor);
  const std::size_t part = part_of(until);
  after = std::max({after, floor, store_.span(part).before});
  ASSIGN_OR_RETURN(runs, runs_of(part, after, until));

  bool is_matched = true;
  const auto count = [&](const KeyChange& change) {
    const auto older = std::ranges::partition_point(
        runs, [&change](const Run& run) { return run.last >= change.revision; });
    if (older == runs.begin()) {
      is_matched = false;
      return;
    }
    const Run& run = *std::prev(older);
    sheet.add(run.second, {change.key, kind_of(change), change.revision, run.time, run.user});
  };
  for (const kv::KeyRange& keys : range.visible_parts()) {
    RETURN_IF_ERROR(scan_part(keys, after, until, count));
  }
  if (!is_matched) return mismatch(store_.span(part).first);

  const auto given_up =
      std::ranges::find_if(runs, [&sheet](const Run& run) { return !sheet.keeps(run.second); });
  return given_up == runs.end() ? after : given_up->last;
}

}  // namespace paxledger::history
