#include "disk/history/store.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "disk/storage/disk/height_files.hpp"

namespace paxledger::history {

using storage::height_below;
using storage::HeightRange;

Store::Store(storage::Disk& disk, std::string directory, const Head& head,
             std::size_t table_changes)
    : disk_(&disk),
      directory_(std::move(directory)),
      table_changes_(table_changes),
      table_({head.height.next(), head.height, head.revision, head.revision}) {}

void Store::check_invariants() const {
  table_.check_invariants();
  for (std::size_t part = 0; part < segments_.size(); ++part) {
    const Span& next = span(part + 1);
    invariant(!span(part).empty(), "a segment has a block");
    invariant(span(part).last.next() == next.first, "the parts of the index have no gap");
    invariant(span(part).revision == next.before, "each part continues the revisions of the last");
  }
  invariant(segments_.empty() || segments_.front().state != SegmentHeader::State::missing,
            "the index does not begin with a hole");
  invariant(!saved_ || saved_->span.first == table_.span().first,
            "the table's file begins where the table does");
  invariant(base_ == nullptr || base_->height() == base_height_, "the open base is the chosen one");
}

std::size_t Store::part_at(Height height) const {
  const auto found = std::ranges::partition_point(
      segments_, [height](const SegmentHeader& header) { return header.span.last < height; });
  return static_cast<std::size_t>(found - segments_.begin());
}

std::uint64_t Store::bytes() const {
  std::uint64_t bytes = saved_ ? saved_->directory_at + saved_->directory_bytes : 0;
  for (const SegmentHeader& header : segments_)
    bytes += header.directory_at + header.directory_bytes;
  return bytes;
}

// --- files ---------------------------------------------------------------------------------------

Result<void> Store::make_directory() {
  ASSIGN_OR_RETURN(exists, disk_->exists(directory_));
  if (exists && !segments_.empty()) return {};
  RETURN_IF_ERROR(disk_->make_directories(directory_));
  return disk_->sync_directory(storage::parent_of(directory_));
}

// The mark is created before an unconfirmed file, and removed after a confirmed one. So no crash
// makes an unconfirmed file look confirmed.
Result<SegmentHeader> Store::write(const Table& table, bool is_confirmed) {
  RETURN_IF_ERROR(make_directory());
  const std::string mark =
      directory_ + "/" + storage::height_name(table.span().first, kUnconfirmedSuffix);
  ASSIGN_OR_RETURN(is_marked, disk_->exists(mark));
  if (!is_confirmed) {
    if (!is_marked) RETURN_IF_ERROR(disk_->open(mark, storage::Disk::Access::create));
    RETURN_IF_ERROR(disk_->sync_directory(directory_));
  }
  ASSIGN_OR_RETURN(header, write_segment(*disk_, directory_, table));
  if (is_confirmed && is_marked) {
    RETURN_IF_ERROR(disk_->remove(mark));
    RETURN_IF_ERROR(disk_->sync_directory(directory_));
  }
  header.is_unconfirmed = !is_confirmed;
  return header;
}

// Removes the segments that begin at these heights. It syncs, or one of another chain could return
// after a power loss.
Result<void> Store::remove_files(HeightRange firsts) {
  ASSIGN_OR_RETURN(exists, disk_->exists(directory_));
  if (!exists) return {};
  for (const std::string_view suffix : {kSegmentSuffix, kUnconfirmedSuffix}) {
    ASSIGN_OR_RETURN(heights, storage::list_heights(*disk_, directory_, suffix));
    std::erase_if(heights, [firsts](Height first) { return !firsts.contains(first); });
    for (const Height first : heights) {
      RETURN_IF_ERROR(disk_->remove(directory_ + "/" + storage::height_name(first, suffix)));
    }
    if (!heights.empty()) RETURN_IF_ERROR(disk_->sync_directory(directory_));
  }
  return {};
}

// --- the newest blocks ---------------------------------------------------------------------------

Result<void> Store::add(kv::BlockRecord record) {
  invariant(record.height == last().next(), "the history has no gap");
  table_.add(std::move(record));
  if (has_later_files_) {
    RETURN_IF_ERROR(remove_files({Height(0), storage::kHeightMax}));
    has_later_files_ = false;
  }
  if (!table_.is_full(table_changes_)) return {};
  RETURN_IF_ERROR(save());
  segments_.push_back(*std::exchange(saved_, std::nullopt));
  table_ = Table(table_.span().next());
  return {};
}

Result<void> Store::save() {
  if (table_.span().empty() || (saved_ && saved_->span.last == last())) return {};
  ASSIGN_OR_RETURN(header, write(table_, true));
  saved_ = header;
  return {};
}

Result<void> Store::save_again() {
  if (saved_) saved_->span.last = Height(0);
  return save();
}

// --- pruning -------------------------------------------------------------------------------------

Result<void> Store::prune(Height first) {
  if (first <= pruned_below_) return {};
  known_first_ = std::max(known_first(), first);
  std::erase_if(segments_, [first](const SegmentHeader& each) { return each.span.last < first; });
  mark_gaps();
  RETURN_IF_ERROR(remove_files({Height(0), height_below(std::min(first, this->first()))}));
  pruned_below_ = first;
  return {};
}

Result<void> Store::cut(Height first) {
  RETURN_IF_ERROR(prune(first));
  if (this->first() < first) {
    ASSIGN_OR_RETURN(rest, load(span(0).heights().from(first)));
    if (!segments_.empty()) {
      ASSIGN_OR_RETURN(header, write(rest, !segments_.front().is_unconfirmed));
      segments_.front() = header;
    } else {
      if (saved_) {
        ASSIGN_OR_RETURN(header, write(rest, true));
        saved_ = header;
      }
      table_ = std::move(rest);
    }
  }
  return remove_files({Height(0), height_below(first)});
}

// --- holes ---------------------------------------------------------------------------------------

Result<Table> Store::load_segment(const SegmentHeader& header, Height last) const {
  ASSIGN_OR_RETURN(opened, Segment::open(*disk_, directory_, header));
  return opened.load(last);
}

Result<Table> Store::load(HeightRange heights) {
  const std::size_t part = part_at(heights.first);
  if (part == segments_.size()) return table_.slice(heights);
  auto table = load_segment(segments_[part], heights.last);
  if (table && table->span().last != heights.last) {
    table = Error{ErrorCode::damaged, segment_path(directory_, span(part).first) + " lacks blocks"};
  }
  if (!table && table.error().code == ErrorCode::damaged) mark(part, SegmentHeader::State::damaged);
  if (!table || table->span().first == heights.first) return table;
  return table->slice(heights);
}

void Store::mark(std::size_t part, SegmentHeader::State state) {
  if (segments_[part].state == SegmentHeader::State::missing) return;
  segments_[part].state = state;
  if (state != SegmentHeader::State::missing) return;
  known_first_ = known_first();
  mark_gaps();
}

// Restores invariant 1 from the segments that have files.
void Store::mark_gaps() {
  std::vector<SegmentHeader> all;
  const auto add_gap_before = [&all](const Span& later) {
    if (all.empty() || all.back().span.last.next() == later.first) return;
    const Span earlier = all.back().span;
    // A question for any time after the earlier segment began may concern the hole.
    all.push_back({.span = {earlier.last.next(), height_below(later.first), earlier.revision,
                            later.before, earlier.time_min},
                   .state = SegmentHeader::State::missing});
  };
  for (const SegmentHeader& header : segments_) {
    if (header.state == SegmentHeader::State::missing) continue;
    add_gap_before(header.span);
    all.push_back(header);
  }
  add_gap_before(table_.span());
  segments_ = std::move(all);
}

// A table must continue the revisions of its neighbours. A confirmed one may contradict neighbours
// that are unconfirmed or older, which insert() then drops.
Result<void> Store::check_neighbours(const Span& span, bool is_confirmed) const {
  bool fits = span.may_precede(table_.span());
  for (const SegmentHeader& other : segments_) {
    if (other.state == SegmentHeader::State::missing || !other.span.contradicts(span)) continue;
    if (!is_confirmed || (other.span.first > span.last && !other.is_unconfirmed)) fits = false;
  }
  if (fits) return {};
  return Error{ErrorCode::unverified, "the revisions in the index of the blocks " +
                                          span.heights().text() + " do not fit their neighbours"};
}

void Store::insert(const SegmentHeader& header) {
  known_first_ = known_first();
  std::erase_if(segments_, [&header](const SegmentHeader& other) {
    return other.span.heights().overlaps(header.span.heights()) ||
           other.span.contradicts(header.span);
  });
  segments_.insert(segments_.begin() + static_cast<std::ptrdiff_t>(part_at(header.span.first)),
                   header);
  mark_gaps();
}

Result<void> Store::install(const Table& table, bool is_confirmed) {
  const HeightRange heights = table.span().heights();
  invariant(!heights.empty() && heights.last < table_.span().first, "the table has no hole");
  RETURN_IF_ERROR(check_neighbours(table.span(), is_confirmed));
  pruned_below_ = Height(1);

  // What a whole segment has beside these blocks stays. The files are written from the highest
  // down, because the lowest replaces the old one.
  std::optional<Table> old;
  const std::size_t part = part_at(heights.first);
  if (heights.first >= first() && segments_[part].state == SegmentHeader::State::whole) {
    ASSIGN_OR_RETURN(loaded, load(span(part).heights()));
    old = std::move(loaded);
  }
  std::vector<SegmentHeader> rests;
  const auto keep = [&](HeightRange rest) -> Result<void> {
    if (rest.empty()) return {};
    ASSIGN_OR_RETURN(kept, write(old->slice(rest), !segments_[part].is_unconfirmed));
    rests.push_back(kept);
    return {};
  };
  if (old) RETURN_IF_ERROR(keep({heights.last.next(), old->span().last}));
  ASSIGN_OR_RETURN(header, write(table, is_confirmed));
  if (old) RETURN_IF_ERROR(keep({old->span().first, height_below(heights.first)}));

  for (const SegmentHeader& rest : rests) insert(rest);
  insert(header);
  return remove_files({heights.first.next(), heights.last});
}

// --- the base ------------------------------------------------------------------------------------

Result<void> Store::use_base(Height height) {
  if (height == Height(0)) {
    base_.reset();
  } else {
    ASSIGN_OR_RETURN(base, Base::open(*disk_, directory_, height));
    base_ = std::make_shared<Base>(std::move(base));
  }
  base_height_ = height;
  is_base_damaged_ = false;
  return {};
}

Result<void> Store::set_base_doubts(BaseDoubts doubts) {
  RETURN_IF_ERROR(write_base_doubts(*disk_, directory_, doubts));
  base_doubts_ = std::move(doubts);
  return {};
}

}  // namespace paxledger::history
