#include "history/reader.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/byte_reader.hpp"
#include "kv/commands/command.hpp"

namespace paxledger::history {
namespace {

Error mismatch(Height height) {
  return {ErrorCode::damaged, "the history does not match block " + std::to_string(height.value())};
}

}  // namespace

Error Reader::pruned_through(Revision floor) {
  return {ErrorCode::pruned, "the history begins after revision " + std::to_string(floor.value()) +
                                 "; earlier changes are pruned"};
}

// --- finding blocks and changes -----------------------------------------------------------------

Result<Segment*> Reader::segment(std::size_t part) {
  if (!segment_ || segment_->first != part) {
    auto opened = store_.segment(part);
    if (!opened) return opened.error();
    segment_.emplace(part, std::move(*opened));
  }
  return &segment_->second;
}

Result<void> Reader::visit(std::size_t part, const kv::KeyRange& range,
                           const ChangeVisitor& visit) {
  if (part + 1 == store_.part_count()) return store_.table().visit(range, visit), Result<void>();
  const auto opened = segment(part);
  if (!opened) return opened.error();
  const std::size_t before = (*opened)->bytes_read();
  auto visited = (*opened)->visit(range, visit);
  searched_bytes_ += (*opened)->bytes_read() - before;
  return visited;
}

Result<std::optional<BlockSummary>> Reader::find_block(
    std::size_t part, const std::function<bool(const Span&)>& has) {
  const bool is_table = part + 1 == store_.part_count();
  const auto opened = is_table ? nullptr : segment(part);
  if (!opened) return opened.error();
  auto spans = is_table ? std::vector<Span>() : (*opened)->spans();
  if (!spans) return spans.error();
  if (is_table) {
    for (const BlockPage& page : store_.table().pages()) spans->push_back(page.span);
  }
  std::size_t end = spans->size();
  while (end > 0 && !has((*spans)[end - 1])) --end;
  if (end == 0) return std::optional<BlockSummary>();
  if (page_blocks_.empty() || page_.span.first != (*spans)[end - 1].first) {
    auto page = is_table ? store_.table().pages()[end - 1] : (*opened)->block_page(end - 1);
    if (!page) return page.error();
    page_ = std::move(*page);
    page_blocks_ = page_.blocks();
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

Result<std::string> Reader::outcomes(Height height) {
  if (height < store_.first() || height > store_.last()) return std::string();
  if (!page_blocks_.empty() && height >= page_.span.first && height <= page_blocks_.back().height) {
    return std::string(page_blocks_[height.value() - page_.span.first.value()].outcomes);
  }
  std::size_t part = store_.part_count() - 1;
  while (store_.span(part).first > height) --part;
  const auto block = find_block(part, [height](const Span& span) { return span.first <= height; });
  if (!block) return block.error();
  if (!*block || (*block)->height != height) return mismatch(height);
  return std::string((*block)->outcomes);
}

Result<Revision> Reader::find_floor() {
  Revision floor = store_.span(0).before;
  if (blocks_.first > store_.last()) {
    floor = store_.table().span().revision;
  } else if (blocks_.first > store_.first()) {
    const auto first = outcomes(blocks_.first);
    if (!first) return first.error();
    floor = kv::revision_before(*first);
  }
  is_whole_ = floor == Revision(0);
  return floor;
}

Result<Revision> Reader::revision_at(Timestamp time, Revision floor) {
  const auto has = [time](const Span& span) { return !span.empty() && span.time_min <= time; };
  for (std::size_t part = store_.part_count(); part-- > 0;) {
    if (!has(store_.span(part))) continue;
    const auto block = find_block(part, has);
    if (!block) return block.error();
    if (*block) return (*block)->revision;
  }
  if (is_whole_) return Revision(0);
  return pruned_through(floor);
}

Result<std::vector<Reader::Found>> Reader::search(std::size_t part, const kv::KeyRange& range,
                                                  const Stretch& stretch, std::size_t count) {
  const auto comes_before = [&stretch](Revision revision, std::string_view key, Revision other,
                                       std::string_view other_key) {
    return revision != other ? (revision < other) == stretch.rises : key < other_key;
  };
  const kv::PastPlace& from = stretch.from;
  const auto order = [&](const Found& a, const Found& b) {
    return comes_before(a.change.revision, a.key, b.change.revision, b.key);
  };
  std::vector<Found> found;
  bool is_cut = false;  // to `count`: nothing after the last of those is wanted
  const auto cut = [&] {
    std::ranges::sort(found, order);
    is_cut = found.size() >= count;
    if (is_cut) found.resize(count);
  };
  const auto take = [&](const KeyChange& change) {
    if (!comes_before(change.revision, {}, stretch.end, {}) ||
        comes_before(change.revision, change.key, from.revision, from.key) ||
        (is_cut && comes_before(found[count - 1].change.revision, found[count - 1].key,
                                change.revision, change.key))) {
      return;
    }
    found.push_back({std::string(change.key), change});
    found.back().change.key = {};
    if (found.size() > 4 * count) cut();
  };
  for (const kv::KeyRange& keys : range.visible_parts()) {
    if (auto visited = visit(part, keys, take); !visited) return visited.error();
  }
  cut();
  return found;
}

// --- what the blocks say ------------------------------------------------------------------------

Result<void> Reader::open_block(const BlockSummary& summary) {
  if (block_.height == summary.height) return {};
  auto bytes = blocks_.read(summary.height);
  if (!bytes) return bytes.error();
  auto outcomes = kv::decode_outcomes(summary.outcomes);
  if (!outcomes) return outcomes.error();
  block_bytes_ += bytes->size();
  auto commands =
      ledger::split_ops(bytes->view().substr(std::min(bytes->size(), ledger::kHeaderBytes)),
                        static_cast<std::uint32_t>(outcomes->size()));
  if (!commands) return mismatch(summary.height);
  block_ = {summary.height, std::move(*bytes), std::move(*commands), std::move(*outcomes)};
  return {};
}

Result<kv::PastChange> Reader::describe(std::size_t part, const Found& found) {
  const Revision revision = found.change.revision;
  const auto summary =
      find_block(part, [revision](const Span& span) { return span.before < revision; });
  if (!summary) return summary.error();
  if (!*summary) return mismatch(store_.span(part).first);
  if (auto opened = open_block(**summary); !opened) return opened.error();
  const auto outcome = std::ranges::find(block_.outcomes, revision, &kv::Outcome::revision);
  if (outcome == block_.outcomes.end()) return mismatch(block_.height);
  kv::PastChange change{.key = SharedBytes(found.key),
                        .revision = revision,
                        .height = block_.height,
                        .time = (*summary)->time,
                        .user = outcome->user};

  if (std::exchange(block_.revision, revision) != revision) {
    block_.writes.clear();
    block_.deleted_ranges.clear();
    const auto command = kv::parse_command(
        block_.commands[static_cast<std::size_t>(outcome - block_.outcomes.begin())]);
    if (!command) return mismatch(block_.height);
    block_.expires = kv::traits_of(command->operation).expires;
    std::uint16_t order = 0;
    kv::for_each_write(command->operation, *outcome, [&](const kv::KeyAccess& write) {
      if (write.to) return void(block_.deleted_ranges.emplace_back(write.keys().range(), order++));
      const bool is_put = write.kind == kv::KeyAccess::Kind::put;
      block_.writes.emplace(
          write.key,
          Write{order++, is_put ? std::optional(write.value) : std::nullopt, write.lease});
    });
  }
  change.expired = block_.expires;
  if (found.change.deleted) return change;
  const auto put = block_.writes.find(found.key);
  if (put == block_.writes.end() || !put->second.value) return mismatch(block_.height);
  change.value = SharedBytes::copy_of(*put->second.value);
  change.lease = put->second.lease;
  change.version = found.change.version + 1;
  change.created = change.version == 1 ? revision : found.change.created;
  return change;
}

// --- answers ------------------------------------------------------------------------------------

Result<kv::PastPage> Reader::answer(const kv::PastQuery& query, const Present& present) {
  const Revision named = std::max(query.from ? query.from->revision : Revision(0), query.after);
  if (named > present.revision) {
    return Error{ErrorCode::bad_request, "revision " + std::to_string(named.value()) +
                                             " is in the future; the newest is " +
                                             std::to_string(present.revision.value())};
  }
  const auto floor = find_floor();
  if (!floor) return floor.error();
  kv::PastPlace from = query.from.value_or(kv::PastPlace{present.revision, {}});
  if (query.time) {
    const auto revision = revision_at(*query.time, *floor);
    if (!revision) return revision.error();
    from = {std::min(*revision, present.revision), {}};
  }
  if (query.is_lookup) return look_up(query.range, from.revision, *floor, present);
  return list(query, std::move(from), *floor);
}

Result<kv::PastPage> Reader::list(const kv::PastQuery& query, kv::PastPlace from, Revision floor) {
  const Revision after = std::max(query.after, floor);
  kv::PastPage page;
  std::size_t bytes = 0;
  const auto is_full = [&] {
    return page.changes.size() >= query.count_max || bytes >= kPageBytesMax ||
           block_bytes_ >= kBlockBytesMax;
  };
  std::size_t parts = 0;
  for (; from.revision > after && may_search_after(parts) && !is_full(); ++parts) {
    const std::size_t part = part_of(from.revision);
    const auto found =
        search(part, query.range, {from, after}, query.count_max - page.changes.size());
    if (!found) return found.error();
    for (const Found& each : *found) {
      auto change = describe(part, each);
      if (!change) return change.error();
      bytes += each.key.size() + change->value.value_or(SharedBytes()).size() + change->user.size();
      page.changes.push_back(std::move(*change));
      from = {each.change.revision, each.key + '\0'};
      if (is_full()) break;
    }
    if (!is_full()) from = {std::max(store_.span(part).before, after), {}};
    // The change of a key names the one before, unless that was a delete.
    if (!is_full() && query.range.is_one_key() && !found->empty() &&
        found->back().change.previous != Revision(0)) {
      from = {found->back().change.previous, {}};
    }
  }
  if (from.revision <= query.after) return page;
  if (parts == 0) return pruned_through(floor);
  page.next = std::move(from);
  return page;
}

Result<kv::PastPage> Reader::look_up(const kv::KeyRange& key, Revision at, Revision floor,
                                     const Present& present) {
  if (const auto& entry = present.entry; entry && entry->revision <= at) {
    return kv::PastPage{{{SharedBytes::copy_of(entry->key),
                          SharedBytes::copy_of(entry->value),
                          entry->revision,
                          entry->created,
                          entry->version,
                          {},
                          {},
                          {},
                          entry->lease}}};
  }
  if (at < floor) return pruned_through(floor);
  if (at > floor) {
    auto page = list({.range = key, .after = floor, .count_max = 1}, {at, {}}, floor);
    if (page && !page->changes.empty()) page->next.reset();
    if (!page || !page->changes.empty() || page->next) return page;
  }
  if (is_whole_) return kv::PastPage();
  // The key has not changed between the floor and `at`. Its next change tells whether it existed.
  for (std::size_t part = part_of(at.next()); part < store_.part_count(); ++part) {
    std::optional<Revision> previous;
    const auto visited = visit(part, key, [&](const KeyChange& change) {
      if (!previous && change.revision > at) previous = change.previous;
    });
    if (!visited) return visited.error();
    if (previous == Revision(0)) break;
    if (previous) return pruned_through(floor);
  }
  return kv::PastPage();
}

}  // namespace paxledger::history
