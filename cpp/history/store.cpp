#include "history/store.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/invariant.hpp"
#include "storage/disk/height_files.hpp"

namespace paxledger::history {
namespace {

// Damaged history is derived again.
Result<void> unless_damaged(const Error& error) {
  return error.code == ErrorCode::damaged ? Result<void>() : error;
}

}  // namespace

Store::Store(storage::Disk& disk, std::string directory, const Head& head,
             std::size_t table_changes)
    : disk_(&disk),
      directory_(std::move(directory)),
      table_changes_(table_changes),
      table_({head.height.next(), head.height, head.revision, head.revision}) {}

Result<Store> Store::open(storage::Disk& disk, std::string directory, const Head& head,
                          std::size_t table_changes) {
  Store store(disk, std::move(directory), head, table_changes);
  const auto exists = disk.exists(store.directory_);
  if (!exists) return exists.error();
  if (!*exists) return store;
  auto done = store.find_segments(head);
  if (done && store.saved_) done = store.find_base();
  if (done) done = store.remove_other_files();
  if (!done) return done.error();
  return store;
}

Result<void> Store::find_segments(const Head& head) {
  auto firsts = storage::list_heights(*disk_, directory_, kSegmentSuffix);
  if (!firsts) return firsts.error();
  std::erase_if(*firsts, [&head](Height first) { return first > head.height; });
  if (firsts->empty()) return {};

  const auto newest = Segment::read_header(*disk_, directory_, firsts->back());
  auto segment = newest ? Segment::open(*disk_, directory_, *newest) : newest.error();
  auto table = segment ? segment->load(head.height) : segment.error();
  if (!table) return unless_damaged(table.error());
  if (table->span().last != head.height || table->span().revision != head.revision ||
      table->pages().back().blocks().back().hash != short_hash(head.hash)) {
    return {};
  }
  table_ = std::move(*table);
  // The file may have further blocks, perhaps of another chain. So the next save() replaces it.
  saved_ = *newest;
  saved_->span.last = Height(0);

  Result<void> done;
  Span later = table_.span();
  for (auto first = firsts->rbegin() + 1; first != firsts->rend(); ++first) {
    const auto header = Segment::read_header(*disk_, directory_, *first);
    if (!header) done = unless_damaged(header.error());
    if (!header || header->span.last.next() != later.first ||
        header->span.revision != later.before) {
      break;
    }
    later = segments_.emplace_back(*header).span;
  }
  std::ranges::reverse(segments_);
  return done;
}

Result<void> Store::find_base() {
  const auto heights = storage::list_heights(*disk_, directory_, kBaseSuffix);
  if (!heights) return heights.error();
  const auto used = heights->empty() ? Result<void>() : use_base(heights->back());
  return used ? used : unless_damaged(used.error());
}

Result<void> Store::use_base(Height height) {
  auto base = Base::open(*disk_, directory_, height);
  if (!base) return base.error();
  base_ = std::make_shared<Base>(std::move(*base));
  return {};
}

// Durably, or a segment of another chain could return after a power loss.
Result<void> Store::remove_other_files() {
  std::set<Height> kept;
  for (const SegmentHeader& header : segments_) kept.insert(header.span.first);
  if (saved_) kept.insert(saved_->span.first);
  const auto names = disk_->list(directory_);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    const auto first = storage::parse_height_name(name, kSegmentSuffix);
    const auto base = storage::parse_height_name(name, kBaseSuffix);
    if (base && base_ != nullptr && base_->height() == *base) continue;
    if (!base && (first ? kept.contains(*first) : !name.ends_with(".new"))) continue;
    if (auto removed = disk_->remove(directory_ + "/" + name); !removed) return removed;
  }
  return disk_->sync_directory(directory_);
}

Result<void> Store::add(kv::BlockRecord record) {
  invariant(record.height == last().next(), "the history has no gap");
  table_.add(std::move(record));
  if (!table_.is_full(table_changes_)) return {};
  if (auto saved = save(); !saved) return saved;
  segments_.push_back(*std::exchange(saved_, std::nullopt));
  table_ = Table(table_.span().next());
  return {};
}

Result<void> Store::save() {
  if (table_.span().empty() || (saved_ && saved_->span.last == last())) return {};
  if (segments_.empty()) {
    auto made = disk_->make_directories(directory_);
    if (made) made = disk_->sync_directory(storage::parent_of(directory_));
    if (!made) return made;
  }
  const auto header = write_segment(*disk_, directory_, table_);
  if (!header) return header.error();
  saved_ = *header;
  return {};
}

void Store::prepend(const Store& earlier) {
  invariant(earlier.last().next() == first(), "the history has no gap");
  if (earlier.saved_) segments_.insert(segments_.begin(), *earlier.saved_);
  segments_.insert(segments_.begin(), earlier.segments_.begin(), earlier.segments_.end());
}

Result<void> Store::prune(Height first) {
  const auto kept = std::ranges::partition_point(
      segments_, [first](const SegmentHeader& header) { return header.span.last < first; });
  if (kept == segments_.begin()) return {};
  const Height through = std::prev(kept)->span.first;
  segments_.erase(segments_.begin(), kept);
  return storage::remove_heights(*disk_, directory_, kSegmentSuffix, through);
}

// After a crash between its two steps, open() removes the old file: it does not lead up to the new.
Result<void> Store::cut(Height first) {
  if (auto pruned = prune(first); !pruned || this->first() >= first) return pruned;
  const Height old = this->first();
  std::optional<Table> loaded;
  if (!segments_.empty()) {
    auto opened = segment(0);
    auto whole = opened ? opened->load(span(0).last) : opened.error();
    if (!whole) return whole.error();
    loaded = std::move(*whole);
  }
  Table rest = (loaded ? *loaded : table_).from(first);
  if (loaded || saved_) {
    const auto header = write_segment(*disk_, directory_, rest);
    if (!header) return header.error();
    (loaded ? segments_.front() : *saved_) = *header;
  }
  if (!loaded) table_ = std::move(rest);
  return loaded || saved_ ? storage::remove_heights(*disk_, directory_, kSegmentSuffix, old)
                          : Result<void>();
}

std::uint64_t Store::bytes() const {
  std::uint64_t bytes = saved_ ? saved_->directory_at + saved_->directory_bytes : 0;
  for (const SegmentHeader& header : segments_)
    bytes += header.directory_at + header.directory_bytes;
  return bytes;
}

}  // namespace paxledger::history
