#include "disk/history/table.hpp"

#include <algorithm>
#include <array>
#include <ranges>
#include <span>
#include <thread>
#include <utility>

#include "base/byte_reader.hpp"

namespace paxledger::history {
namespace {

constexpr std::size_t kBlockPageBytes = std::size_t{8} << 10;
constexpr std::size_t kBytesPerChange = 32;  // of keys, and of summaries, in a full table

void extend(Span& span, const BlockSummary& block) {
  span.last = block.height;
  span.revision = block.revision;
  span.time_min = std::min(span.time_min, block.time);
}

// Keys are sorted by seven bytes at a time, which compare as one number. That is several times as
// fast as comparing strings, and every write pays for it.
struct Sorted {
  std::uint64_t part;  // these bytes, and how many there are: 8 if more follow
  std::uint32_t index;
};
constexpr std::size_t kPartBytes = 7;

std::uint64_t part_of(std::string_view rest) {
  std::uint64_t part = std::min(rest.size(), kPartBytes + 1);
  for (std::size_t i = 0; i < std::min(rest.size(), kPartBytes); ++i) {
    part |= std::uint64_t{static_cast<std::uint8_t>(rest[i])} << (56 - 8 * i);
  }
  return part;
}

// Sorts by `part`, and keeps the order of equal items. `spare` is at least as long as `items`.
void sort_parts(std::span<Sorted> items, std::span<Sorted> spare) {
  constexpr std::size_t kRadixMin = 128;
  if (items.size() < kRadixMin) {
    std::ranges::sort(items, {},
                      [](const Sorted& item) { return std::pair(item.part, item.index); });
    return;
  }
  std::uint64_t varying = 0;
  for (const Sorted& item : items) varying |= item.part ^ items.front().part;
  Sorted* from = items.data();
  Sorted* to = spare.data();
  for (unsigned shift = 0; shift < 64; shift += 8) {
    if ((varying >> shift & 255) == 0) continue;
    std::array<std::uint32_t, 256> next{};
    for (std::size_t i = 0; i < items.size(); ++i) ++next[from[i].part >> shift & 255];
    std::uint32_t sum = 0;
    for (std::uint32_t& count : next) sum += std::exchange(count, sum);
    for (std::size_t i = 0; i < items.size(); ++i)
      to[next[from[i].part >> shift & 255]++] = from[i];
    std::swap(from, to);
  }
  if (from != items.data()) std::copy_n(from, items.size(), items.data());
}

// Returns how many bytes all keys of the run have in common. They have at least `depth`.
std::size_t shared_size_of(std::span<const Sorted> run, const kv::KeyChanges& changes,
                           std::size_t depth) {
  std::string_view shared = changes.key(run.front().index).substr(depth);
  for (auto item = run.rbegin(); item != run.rend() && !shared.empty(); ++item) {
    shared.remove_suffix(shared.size() -
                         shared_prefix_size(shared, changes.key(item->index).substr(depth)));
  }
  return depth + shared.size();
}

std::vector<Sorted> sort_by_keys(const kv::KeyChanges& changes) {
  std::vector<Sorted> items(changes.size());
  std::vector<Sorted> spare(changes.size());
  for (std::uint32_t i = 0; i < items.size(); ++i) items[i].index = i;
  // The keys of each run are equal in their first `depth` bytes, and still to be sorted by the
  // rest.
  std::vector<std::pair<std::span<Sorted>, std::size_t>> runs{{items, 0}};
  while (!runs.empty()) {
    const auto [run, depth] = runs.back();
    runs.pop_back();
    for (Sorted& item : run) item.part = part_of(changes.key(item.index).substr(depth));
    sort_parts(run, spare);
    for (auto first = run.begin(); first != run.end();) {
      const auto end = std::find_if(
          first, run.end(), [first](const Sorted& item) { return item.part != first->part; });
      if (end - first > 1 && (first->part & 255) > kPartBytes) {
        // The keys of a topic share dozens of bytes, which would each take a round.
        const std::span equal(first, end);
        runs.emplace_back(equal, shared_size_of(equal, changes, depth + kPartBytes));
      }
      first = end;
    }
  }
  return items;
}

}  // namespace

void BlockPage::add(const BlockSummary& block) {
  append_le(bytes, block.time.microseconds());
  append_le(bytes, block.hash);
  append_varint(bytes, block.revision.value() - span.revision.value());
  append_varint_sized(bytes, block.outcomes);
  extend(span, block);
}

std::vector<BlockSummary> BlockPage::blocks() const {
  std::vector<BlockSummary> blocks;
  Revision revision = span.before;
  for (ByteReader in(bytes); !in.empty();) {
    const Timestamp time(in.number<std::uint64_t>());
    const auto hash = in.number<std::uint32_t>();
    revision = revision.plus(in.varint());
    const BlockSummary block{span.first.plus(blocks.size()), time, hash, revision,
                             in.varint_sized()};
    if (!in.failed()) blocks.push_back(block);
  }
  return blocks;
}

void Table::check_invariants() const {
  Height next = span_.first;
  for (const BlockPage& page : pages_) {
    invariant(page.span.first == next, "the pages of a table have no gap");
    next = page.span.last.next();
  }
  invariant(next == span_.last.next(), "a table has a summary of each of its blocks");
  for (std::size_t i = 1; i < changes_.size(); ++i) {
    invariant(changes_[i - 1].revision <= changes_[i].revision, "changes are sorted by revision");
  }
}

void Table::add(const BlockSummary& block) {
  if (pages_.empty() || pages_.back().bytes.size() >= kBlockPageBytes) {
    pages_.push_back({span_.next(), {}});
  }
  pages_.back().add(block);
  extend(span_, block);
}

void Table::add(kv::BlockRecord record) {
  add(BlockSummary{record.height, record.time, short_hash(record.hash), record.revision,
                   record.outcomes});
  if (record.deleted.empty()) return changes_.add_all(record.changes);
  // A range delete comes as a tree of the removed keys. Merge those in at their revision.
  std::size_t next = 0;
  const auto add_below = [&](Revision end) {
    for (; next < record.changes.size() && record.changes[next].revision < end; ++next) {
      changes_.add(record.changes[next]);
    }
  };
  for (auto& [revision, keys] : record.deleted) {
    add_below(revision);
    for (auto cursor = keys.seek({}); const auto entry = cursor.next();) {
      changes_.add({entry->key, revision, true, entry->revision, entry->created, entry->version});
    }
    keys.clear([] { std::this_thread::yield(); });
  }
  add_below(Revision(UINT64_MAX));
}

Table Table::slice(storage::HeightRange heights) const {
  const Height first = heights.first;
  Table rest({first, Height(first.value() - 1), span_.before, span_.before});
  for (const BlockPage& page : pages_) {
    for (const BlockSummary& block : page.blocks()) {
      if (block.height < first) rest.span_.before = rest.span_.revision = block.revision;
      if (heights.contains(block.height)) rest.add(block);
    }
  }
  const std::size_t end = count_through(rest.span_.revision);
  for (std::size_t i = count_through(rest.span_.before); i < end; ++i) {
    rest.add(changes_[i]);
  }
  return rest;
}

bool Table::is_full(std::size_t changes_max) const {
  const std::size_t bytes = std::max(changes_.key_bytes(), (pages_.size() - 1) * kBlockPageBytes);
  return !pages_.empty() &&
         (changes_.size() >= changes_max || bytes >= changes_max * kBytesPerChange);
}

std::size_t Table::count_through(Revision revision) const {
  const auto all = std::views::iota(std::size_t{0}, changes_.size());
  const auto is_reached = [&](std::size_t i) { return changes_[i].revision <= revision; };
  return static_cast<std::size_t>(std::ranges::partition_point(all, is_reached) - all.begin());
}

void Table::visit_sorted(const ChangeVisitor& visit) const {
  constexpr std::size_t kAhead = 8;
  const std::vector<Sorted> items = sort_by_keys(changes_);
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (i + 2 * kAhead < items.size()) {
      changes_.prefetch(items[i + 2 * kAhead].index);
      __builtin_prefetch(changes_.key(items[i + kAhead].index).data());
    }
    visit(changes_[items[i].index]);
  }
}

}  // namespace paxledger::history
