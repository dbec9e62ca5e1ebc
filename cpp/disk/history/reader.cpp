#include "disk/history/reader.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/try.hpp"
#include "core/kv/commands/outcome.hpp"
#include "core/kv/user.hpp"

namespace paxledger::history {
namespace {

Error in_the_future(Revision revision, Revision newest) {
  return {ErrorCode::bad_request, "revision " + std::to_string(revision.value()) +
                                      " is in the future; the newest is " +
                                      std::to_string(newest.value())};
}

}  // namespace

kv::Entry entry_of(const kv::PastChange& change) {
  return {change.key.view(), change.value ? change.value->view() : "",
          change.created,    change.revision,
          change.version,    change.lease};
}

Error Reader::pruned_through(Revision floor) {
  return {ErrorCode::pruned,
          "the history begins after revision " + std::to_string(floor.value()) +
              "; earlier changes are pruned",
          Reason::none, floor.value()};
}

// --- finding blocks and changes -----------------------------------------------------------------

void Reader::note_use(std::size_t part) {
  if (store_.is_segment(part) && store_.header(part).is_unconfirmed) {
    has_used_unconfirmed_ = true;
  }
}

Result<Segment*> Reader::segment(std::size_t part) {
  constexpr std::size_t kOpenMax = 4;
  if (const auto open = segments_.find(part); open != segments_.end()) return &open->second;
  if (segments_.size() == kOpenMax) segments_.clear();
  ASSIGN_OR_RETURN(opened, from_part(part, store_.segment(part)));
  return &segments_.emplace(part, std::move(opened)).first->second;
}

Result<void> Reader::visit(std::size_t part, const kv::KeyRange& range,
                           const HistoryRange& revisions, const ChangeVisitor& visit,
                           const bool& has_enough) {
  if (store_.is_segment(part)) {
    ASSIGN_OR_RETURN(opened, segment(part));
    const std::size_t before = opened->bytes_read();
    note_use(part);
    auto visited = from_part(part, opened->visit(range, visit));
    searched_bytes_ += opened->bytes_read() - before;
    return visited;
  }
  // The table is sorted by revision, so the range of revisions is a run of its changes.
  const Table& table = store_.table();
  const auto place = [&](Revision revision) {
    return table.count_through(revisions.rises ? Revision(revision.value() - 1) : revision);
  };
  const std::size_t end = place(revisions.end);
  Revision last;
  for (std::size_t next = place(revisions.from.revision);
       revisions.rises ? next < end : next > end;) {
    const KeyChange change = table.changes()[revisions.rises ? next++ : --next];
    if (std::exchange(last, change.revision) != change.revision && has_enough) break;
    if (range.contains(change.key)) visit(change);
    charge(1);
  }
  return {};
}

Result<Revision> Reader::scan_part(const kv::KeyRange& range, Revision after, Revision until,
                                   const ChangeVisitor& visit) {
  RETURN_IF_ERROR(check_kept(after));
  ++parts_scanned_;
  const std::size_t part = part_of(after.next());
  const auto visit_wanted = [&](const KeyChange& change) {
    if (change.revision > after && change.revision <= until && range.contains(change.key))
      visit(change);
  };
  const HistoryRange revisions{.from = {after.next(), {}}, .end = until.next(), .rises = true};
  RETURN_IF_ERROR(this->visit(part, range, revisions, visit_wanted));
  return store_.is_segment(part) ? std::min(store_.span(part).revision, until) : until;
}

Result<Revision> Reader::skip_unrelated_segments(Revision at, Revision after) {
  for (std::size_t part = part_of(after.next()); store_.is_segment(part); ++part) {
    std::optional<Revision>& known = store_.header(part).oldest_replaced;
    // After a start, learning this takes a read of the whole segment. A turn pays for only one.
    if (!known && !std::exchange(has_read_whole_segment_, true)) {
      Revision oldest(UINT64_MAX);
      RETURN_IF_ERROR(
          visit(part, {}, {}, [&](const KeyChange& change) { note_replaced(oldest, change); }));
      known = oldest;
    }
    if (!known || *known <= at) break;
    after = store_.span(part).revision;
  }
  return after;
}

Result<std::vector<Span>> Reader::spans(std::size_t part) {
  if (store_.is_segment(part)) {
    ASSIGN_OR_RETURN(opened, segment(part));
    return from_part(part, opened->spans());
  }
  std::vector<Span> spans;
  for (const BlockPage& page : store_.table().pages()) spans.push_back(page.span);
  return spans;
}

// Precondition: spans() was just called for this part.
Result<void> Reader::load_page(std::size_t part, std::size_t index) {
  ASSIGN_OR_RETURN(page, !store_.is_segment(part)
                             ? store_.table().pages()[index]
                             : from_part(part, segments_.at(part).block_page(index)));
  page_ = std::move(page);
  page_blocks_ = page_.blocks();
  return {};
}

Result<std::vector<Revision>> Reader::revisions_by(std::string_view user, Revision revision) {
  const std::size_t part = part_of(revision);
  ASSIGN_OR_RETURN(pages, spans(part));
  std::vector<Revision> revisions;
  for (std::size_t index = 0; index < pages.size(); ++index) {
    RETURN_IF_ERROR(load_page(part, index));
    searched_bytes_ += page_.bytes.size();
    for (const BlockSummary& block : page_blocks_) {
      if (block.outcomes.find(user) == std::string_view::npos) continue;
      ASSIGN_OR_RETURN(outcomes, kv::decode_outcomes(block.outcomes));
      for (const kv::Outcome& outcome : outcomes) {
        if (outcome.changes > 0 && kv::Author::parse(outcome.user).matches(user))
          revisions.push_back(outcome.revision);
      }
    }
  }
  return revisions;
}

Result<std::optional<BlockSummary>> Reader::find_block(
    std::size_t part, const std::function<bool(const Span&)>& has) {
  ASSIGN_OR_RETURN(pages, spans(part));
  std::size_t end = pages.size();
  while (end > 0 && !has(pages[end - 1])) --end;
  if (end == 0) return std::optional<BlockSummary>();
  if (page_blocks_.empty() || page_.span.first != pages[end - 1].first) {
    RETURN_IF_ERROR(load_page(part, end - 1));
  }
  for (const BlockSummary& block : page_blocks_ | std::views::reverse) {
    const Revision before = kv::revision_before(block.outcomes);
    if (has({block.height, block.height, before, block.revision, block.time})) {
      return std::optional(block);
    }
  }
  return mismatch(page_.span.first);
}

std::size_t Reader::part_of(Revision revision) const {
  const auto parts = std::views::iota(std::size_t{0}, store_.part_count() - 1);
  return static_cast<std::size_t>(
      std::ranges::partition_point(
          parts, [&](std::size_t part) { return store_.span(part).revision < revision; }) -
      parts.begin());
}

Result<std::optional<BlockSummary>> Reader::summary(Height height) {
  if (height < store_.first() || height > store_.last()) return std::optional<BlockSummary>();
  if (!page_blocks_.empty() && height >= page_.span.first && height <= page_blocks_.back().height) {
    return std::optional(page_blocks_[height.value() - page_.span.first.value()]);
  }
  const auto has = [height](const Span& span) { return span.first <= height; };
  ASSIGN_OR_RETURN(block, find_block(store_.part_at(height), has));
  if (!block || block->height != height) return mismatch(height);
  return block;
}

Result<std::string> Reader::outcomes(Height height) {
  ASSIGN_OR_RETURN(block, summary(height));
  return block ? std::string(block->outcomes) : std::string();
}

Result<Revision> Reader::revision_after(Height height) {
  if (height < store_.first()) return store_.span(0).before;
  if (height >= store_.last()) return store_.table().span().revision;
  ASSIGN_OR_RETURN(next, outcomes(height.next()));
  return kv::revision_before(next);
}

// Damage there must not fail the questions that need only newer segments. So the revision before
// the damaged segment stands in.
Result<Revision> Reader::revision_before(Height height) {
  auto revision = revision_after(Height(height.value() - 1));
  if (revision || revision.error().code != ErrorCode::damaged) return revision;
  return store_.span(store_.part_at(height)).before;
}

Result<Revision> Reader::find_floor() {
  if (floor_) return *floor_;
  auto floor = revision_before(first_block());
  if (floor) floor_ = *floor;
  return floor;
}

Result<void> Reader::check_kept(Revision revision) {
  ASSIGN_OR_RETURN(floor, find_floor());
  if (revision < floor) return pruned_through(floor);
  return {};
}

Result<void> Reader::check_unbroken(Revision revision) {
  if (blocks_.after_gap <= first_block()) return {};
  ASSIGN_OR_RETURN(end_of_gap, revision_before(blocks_.after_gap));
  if (revision < end_of_gap) return pruned_through(end_of_gap);
  return {};
}

Result<Revision> Reader::revision_of(const kv::Moment& moment, Revision newest) {
  const Revision latest = moment.revision.value_or(newest);
  if (latest > newest) return in_the_future(latest, newest);
  if (!moment.time) return latest;
  ASSIGN_OR_RETURN(floor, find_floor());
  ASSIGN_OR_RETURN(reached, revision_at(*moment.time, floor));
  return std::min(reached, latest);
}

Result<Revision> Reader::revision_at(Timestamp time, Revision floor) {
  const auto has = [time](const Span& span) { return !span.empty() && span.time_min <= time; };
  for (std::size_t part = store_.part_count(); part-- > 0;) {
    if (!has(store_.span(part))) continue;
    note_use(part);
    ASSIGN_OR_RETURN(block, find_block(part, has));
    if (block) return block->revision;
  }
  if (floor == Revision(0)) return floor;
  // Nothing happened between the last block that a prune has removed and the first that it kept.
  const kv::PruneMark& mark = blocks_.mark;
  if (store_.first() == mark.first && mark.time > Timestamp(0) && time >= mark.time) {
    return store_.span(0).before;
  }
  return pruned_through(floor);
}

// A segment gives its changes by key, but the answer needs them by revision. So this collects
// candidates, and now and then keeps only the first `count`, which bounds its memory.
Result<std::vector<Reader::Found>> Reader::search(
    std::size_t part, const kv::KeyRange& range, const HistoryRange& revisions, std::size_t count,
    const std::function<bool(const KeyChange&)>& wants) {
  const auto comes_before = [&revisions](Revision revision, std::string_view key, Revision other,
                                         std::string_view other_key) {
    return revision != other ? (revision < other) == revisions.rises : key < other_key;
  };
  const kv::PastPlace& from = revisions.from;
  const auto order = [&](const Found& a, const Found& b) {
    return comes_before(a.change.revision, a.key, b.change.revision, b.key);
  };
  std::vector<Found> found;
  bool is_cut = false;  // If set, nothing that comes after found[count - 1] is wanted.
  const auto cut = [&] {
    is_cut = found.size() >= count;
    if (!is_cut) return;
    std::ranges::nth_element(found, found.begin() + static_cast<std::ptrdiff_t>(count - 1), order);
    found.resize(count);
  };
  std::size_t taken = 0;  // restarts at 0 for each piece of the range
  bool has_enough = false;
  const auto take = [&](const KeyChange& change) {
    if (!comes_before(change.revision, {}, revisions.end, {}) ||
        comes_before(change.revision, change.key, from.revision, from.key) ||
        (is_cut && comes_before(found[count - 1].change.revision, found[count - 1].key,
                                change.revision, change.key))) {
      return;
    }
    if (wants && !wants(change)) return;
    found.push_back({std::string(change.key), change});
    found.back().change.key = {};
    has_enough = ++taken >= count;
    if (found.size() > 4 * count) cut();
  };
  for (const kv::KeyRange& keys : range.visible_parts()) {
    taken = 0;
    has_enough = false;
    RETURN_IF_ERROR(visit(part, keys, revisions, take, has_enough));
  }
  cut();
  std::ranges::sort(found, order);
  return found;
}

// --- what the blocks say ------------------------------------------------------------------------

Result<OpenBlock*> Reader::block_of(Revision revision) {
  constexpr std::size_t kReadBytesMin = 4096;  // file bytes that even a small block keeps in memory
  auto& [open_blocks, open_bytes] = *blocks_.open;
  const auto open = open_blocks.lower_bound(revision);
  if (open != open_blocks.end() && open->second.before() < revision) return &open->second;
  const std::size_t part = part_of(revision);
  ASSIGN_OR_RETURN(
      summary, find_block(part, [revision](const Span& span) { return span.before < revision; }));
  if (!summary) return mismatch(store_.span(part).first);
  ASSIGN_OR_RETURN(bytes, blocks_.read(summary->height));
  ASSIGN_OR_RETURN(block, OpenBlock::open(*summary, std::move(bytes)));
  block_bytes_ += block.memory_bytes();
  open_bytes += block.memory_bytes() + kReadBytesMin;
  return &open_blocks.insert_or_assign(summary->revision, std::move(block)).first->second;
}

Result<OpenBlock::Described> Reader::describe_in_order(const KeyChange& change) {
  note_use(part_of(change.revision));
  ASSIGN_OR_RETURN(block, block_of(change.revision));
  const std::size_t before = block->memory_bytes();
  auto described = block->describe(change);
  block_bytes_ += block->memory_bytes() - before;
  blocks_.open->memory_bytes += block->memory_bytes() - before;
  return described;
}

Result<kv::PastChange> Reader::describe(const KeyChange& change) {
  ASSIGN_OR_RETURN(described, describe_in_order(change));
  return std::move(described.change);
}

Result<kv::PastChange> Reader::describe_previous(const KeyChange& change) {
  constexpr std::size_t kBytesPerBaseRead = 1024;
  ASSIGN_OR_RETURN(floor, find_floor());
  // Try the block that wrote the value, and then the base.
  std::optional<Error> hole;
  if (change.previous > floor) {
    auto described = describe({.key = change.key,
                               .revision = change.previous,
                               .created = change.created,
                               .version = change.version - 1});  // describe() adds one.
    if (described || described.error().code != ErrorCode::damaged) return described;
    // The base may have it. A hole below the base is due for pruning, and so is never filled.
    hole = described.error();
  }
  block_bytes_ += kBytesPerBaseRead;
  ASSIGN_OR_RETURN(found,
                   store_.base() ? store_.base()->find(change.key) : std::optional<kv::Entry>());
  if (found && found->revision == change.previous) {
    if (store_.base_doubts().is_unconfirmed(change.previous)) has_used_unconfirmed_ = true;
    return kv::PastChange{.key = SharedBytes::copy_of(change.key),
                          .value = SharedBytes::copy_of(found->value),
                          .revision = change.previous,
                          .created = change.created,
                          .version = change.version,
                          .lease = found->lease};
  }
  has_missed_value_ = true;
  if (hole) return *hole;
  return Error{ErrorCode::pruned, "the value that \"" + printable(change.key) +
                                      "\" got at revision " +
                                      std::to_string(change.previous.value()) + " is pruned"};
}

// --- answers ------------------------------------------------------------------------------------

Result<kv::PastPage> Reader::answer(const kv::PastQuery& query, const Present& present) {
  const Revision named = std::max(query.from ? query.from->revision : Revision(0), query.after);
  if (named > present.revision) return in_the_future(named, present.revision);
  ASSIGN_OR_RETURN(floor, find_floor());
  kv::PastPlace from = query.from.value_or(kv::PastPlace{present.revision, {}});
  if (query.time) {
    ASSIGN_OR_RETURN(revision, revision_at(*query.time, floor));
    from = {std::min(revision, present.revision), {}};
  }
  if (query.is_lookup) return look_up(query.range, from.revision, floor, present);
  return list(query, std::move(from), floor);
}

Result<kv::PastPage> Reader::list(const kv::PastQuery& query, kv::PastPlace from, Revision floor) {
  const Revision after = std::max(query.after, floor);
  kv::PastPage page;
  std::size_t bytes = 0;
  const auto is_full = [&] {
    return page.changes.size() >= query.count_max || bytes >= kPageBytesMax || has_read_enough();
  };
  // A hole must not hide the newer changes. The page ends there, and the next one has the error.
  const auto end_at = [&](const Error& error) -> Result<kv::PastPage> {
    if (page.changes.empty() || error.code != ErrorCode::damaged) return error;
    page.next = from;
    return std::move(page);
  };
  std::size_t parts = 0;
  for (; from.revision > after && may_search_after(parts) && !is_full(); ++parts) {
    const std::size_t part = part_of(from.revision);
    const auto found =
        search(part, query.range, {from, after}, query.count_max - page.changes.size());
    if (!found) return end_at(found.error());
    for (const Found& each : *found) {
      auto change = describe(each.whole());
      if (!change) return end_at(change.error());
      bytes += each.key.size() + change->value.value_or(SharedBytes()).size() + change->user.size();
      page.changes.push_back(std::move(*change));
      from = {each.change.revision, each.key + '\0'};  // the place just after this change
      if (is_full()) break;
    }
    // If the page has room, this part had no more, so continue with the next older one.
    if (!is_full()) from = {std::max(store_.span(part).before, after), {}};
    // A change names the put that it replaced. For one key, jump there over all parts between.
    if (!is_full() && query.range.is_one_key() && !found->empty() &&
        found->back().change.previous != Revision(0)) {
      from = {found->back().change.previous, {}};
    }
  }
  // The listing is complete once it has reached `query.after`. If the floor stopped it earlier,
  // this page ends there, and the next one, which can search no part, reports the pruning.
  if (from.revision <= query.after) return page;
  if (parts == 0) return pruned_through(floor);
  page.next = std::move(from);
  return page;
}

// Tries the cheapest source first: the present entry, the key's last change up to `at`, and the
// value that its first later change replaced.
Result<kv::PastPage> Reader::look_up(const kv::KeyRange& key, Revision at, Revision floor,
                                     const Present& present) {
  if (const auto& entry = present.entry; entry && entry->revision <= at) {
    return kv::PastPage{{{.key = SharedBytes::copy_of(entry->key),
                          .value = SharedBytes::copy_of(entry->value),
                          .revision = entry->revision,
                          .created = entry->created,
                          .version = entry->version,
                          .lease = entry->lease}}};
  }
  if (at < floor) return pruned_through(floor);
  if (at > floor) {
    auto page = list({.range = key, .after = floor, .count_max = 1}, {at, {}}, floor);
    if (!page && page.error().code != ErrorCode::damaged) return page;
    if (page && !page->changes.empty()) page->next.reset();
    // With `next`, the budget has ended first, and the client continues the lookup from there.
    if (page && (!page->changes.empty() || page->next)) return page;
    if (page && floor == Revision(0)) return kv::PastPage();
  }
  if (at == Revision(0)) return kv::PastPage();
  // The key has not changed between the floor and `at`, or a hole hides that change. Its next
  // change tells whether it existed. This search has no place to continue from, so it ignores the
  // budget. It looks up one key in each later part.
  std::optional<KeyChange> next;
  for (Revision through = at; !next && through < present.revision;) {
    const auto keep_first = [&next](const KeyChange& change) {
      if (!next) next = change;
    };
    ASSIGN_OR_RETURN(scanned_through, scan_part(key, through, present.revision, keep_first));
    through = scanned_through;
  }
  if (next && next->previous != Revision(0)) {
    next->key = key.from;
    ASSIGN_OR_RETURN(replaced, describe_previous(*next));
    return kv::PastPage{{std::move(replaced)}};
  }
  return kv::PastPage();
}

}  // namespace paxledger::history
