// Store::open(): finds the files of the history when a node starts.
//
// It goes from the newest segment to the oldest. The newest becomes the table again. An older one
// is used if its revisions lead up to the part after it, and otherwise its blocks become a hole.
#include <algorithm>
#include <ranges>

#include "base/try.hpp"
#include "disk/history/store.hpp"
#include "disk/storage/disk/height_files.hpp"

namespace paxledger::history {

Result<Store> Store::open(storage::Disk& disk, std::string directory, const Head& head,
                          std::size_t table_changes) {
  Store store(disk, std::move(directory), head, table_changes);
  ASSIGN_OR_RETURN(exists, disk.exists(store.directory_));
  if (!exists) return store;
  RETURN_IF_ERROR(store.remove_unfinished_files());
  // A node that has lost all its snapshots needs its segments again once a peer has sent one. So
  // they stay until it applies block 1 instead.
  store.has_later_files_ = head.height == Height(0);
  if (!store.has_later_files_) {
    RETURN_IF_ERROR(store.remove_files({head.height.next(), storage::kHeightMax}));
  }
  RETURN_IF_ERROR(store.find_segments(head));
  RETURN_IF_ERROR(store.find_base(head.first_block));
  RETURN_IF_ERROR(disk.sync_directory(store.directory_));
  return store;
}

Result<void> Store::remove_unfinished_files() {
  ASSIGN_OR_RETURN(names, disk_->list(directory_));
  for (const std::string& name : names) {
    if (name.ends_with(".new")) RETURN_IF_ERROR(disk_->remove(directory_ + "/" + name));
  }
  // The last process may have ended between a rename and its sync.
  return disk_->sync_directory(directory_);
}

Result<void> Store::find_segments(const Head& head) {
  ASSIGN_OR_RETURN(firsts, storage::list_heights(*disk_, directory_, kSegmentSuffix));
  ASSIGN_OR_RETURN(marks, storage::list_heights(*disk_, directory_, kUnconfirmedSuffix));
  std::erase_if(firsts, [&head](Height first) { return first > head.height; });
  if (firsts.empty()) return {};

  const auto newest = Segment::read_header(*disk_, directory_, firsts.back());
  if (!newest && newest.error().code != ErrorCode::damaged) return newest.error();
  if (newest && newest->span.last >= head.height &&
      !std::ranges::binary_search(marks, firsts.back())) {
    ASSIGN_OR_RETURN(is_other_chain, load_table(*newest, head));
    if (is_other_chain) return remove_files({Height(0), storage::kHeightMax});
  }
  known_first_ = firsts.front();

  Span later = table_.span();
  for (const Height first : firsts | std::views::reverse) {
    if (first >= later.first) continue;
    const auto header = read_below(first, later.first, std::ranges::binary_search(marks, first));
    if (!header && header.error().code == ErrorCode::io) return header.error();
    if (!header || !header->span.may_precede(later)) continue;
    later = segments_.emplace_back(*header).span;
  }
  std::ranges::reverse(segments_);
  mark_gaps();
  return {};
}

// Continues the newest segment as the table, unless it is damaged. Returns whether it belongs to
// another chain.
Result<bool> Store::load_table(const SegmentHeader& newest, const Head& head) {
  auto table = load_segment(newest, head.height);
  if (!table && table.error().code != ErrorCode::damaged) return table.error();
  if (!table) return false;
  if (table->span().last != head.height || table->span().revision != head.revision ||
      table->pages().back().blocks().back().hash != short_hash(head.hash)) {
    return true;
  }
  table_ = std::move(*table);
  // The file may have further blocks, perhaps of another chain. So the next save() replaces it.
  saved_ = newest;
  saved_->span.last = Height(0);
  return false;
}

// Returns the header of a segment that must end below `end`. A crash within cut() or install()
// leaves one that reaches further, and that is shortened now.
Result<SegmentHeader> Store::read_below(Height first, Height end, bool is_unconfirmed) {
  ASSIGN_OR_RETURN(header, Segment::read_header(*disk_, directory_, first));
  header.is_unconfirmed = is_unconfirmed;
  // The newest segment is always read, so that the damage which load_table() met is not forgotten.
  const bool is_newest = segments_.empty() && !saved_;
  if (header.span.last < end && !is_newest) return header;
  ASSIGN_OR_RETURN(table, load_segment(header, storage::height_below(end)));
  return header.span.last < end ? header : write(table, !is_unconfirmed);
}

// A crash may leave two bases. The lower one has more of the needed values, unless the blocks after
// it are pruned.
Result<void> Store::find_base(Height first_block) {
  ASSIGN_OR_RETURN(doubts, read_base_doubts(*disk_, directory_));
  base_doubts_ = std::move(doubts);
  ASSIGN_OR_RETURN(heights, storage::list_heights(*disk_, directory_, kBaseSuffix));
  if (heights.empty()) return {};
  const auto fitting = std::ranges::lower_bound(heights, storage::height_below(first_block));
  const Height chosen = fitting == heights.end() ? heights.back() : *fitting;
  known_first_ = std::min(known_first_, chosen.next());

  auto used = use_base(chosen);
  if (!used && used.error().code != ErrorCode::damaged) return used;
  base_height_ = chosen;
  is_base_damaged_ = !used;
  for (const Height height : heights) {
    if (used && height != chosen) RETURN_IF_ERROR(disk_->remove(base_path(directory_, height)));
  }
  return {};
}

}  // namespace paxledger::history
