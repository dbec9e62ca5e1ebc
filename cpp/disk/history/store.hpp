// Owns the files of a node's history: the index, which also has the outcomes of the blocks, and the
// base. reader.hpp explains these words, and how questions are answered.
//
// Each applied block adds a record to the table in memory. A full table is written as a segment,
// and a new one begins. save() also writes a table that is not full, so that it survives a restart.
//
// The part above the newest snapshot follows from that snapshot and the blocks. So a start cuts the
// history back to the snapshot that it uses, and derives the rest again. The part below cannot be
// derived once blocks are pruned. So damage there is a hole: both sides stay, and so does the
// damaged file until install() has its replacement.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "disk/history/base.hpp"
#include "disk/history/base_doubts.hpp"
#include "disk/history/segment.hpp"
#include "disk/history/table.hpp"

namespace paxledger::history {

// An empty file with this suffix marks the segment of the same height as unconfirmed.
inline constexpr std::string_view kUnconfirmedSuffix = ".unconfirmed";

// Invariants:
//  1. The spans of the segments and the table are the blocks first() … last(), without a gap. A
//     hole has a segment that is `missing`. The first segment never is.
//  2. The table belongs to the chain that open() named, and is confirmed.
//  3. It keeps one table in memory, and the header of each segment.
// Not thread-safe. Does not own the disk.
class Store {
 public:
  static constexpr std::size_t kTableChanges = std::size_t{1} << 17;

  // The block before the next add().
  struct Head {
    Height height;
    Digest hash;
    Revision revision;
    Height first_block{1};  // that the node keeps
  };

  // Removes the files that are above `head`, or belong to another chain. Errors: io.
  static Result<Store> open(storage::Disk& disk, std::string directory, const Head& head,
                            std::size_t table_changes = kTableChanges);

  // Tests call this after each step. It reads no file, but all of the table.
  void check_invariants() const;

  // Adds the record of the block after last(). Errors: io; disk_full, after which the record is
  // added all the same.
  Result<void> add(kv::BlockRecord record);
  // Makes all records durable. Errors: io, disk_full.
  Result<void> save();
  // Removes the segments that have no block from `first` on. Errors: io.
  Result<void> prune(Height first);
  // Also gives up what the oldest segment has of the blocks below `first`, such as the names of
  // keys. Precondition: it has that block. Errors: io, disk_full, damaged.
  Result<void> cut(Height first);

  // --- holes
  // Returns what it has of these blocks. Precondition: they are within one part.
  // Errors: io; damaged, and then the part is marked.
  Result<Table> load(storage::HeightRange heights);
  // Notes whether a part is whole, damaged or missing. Precondition: it is a segment.
  void mark(std::size_t part, SegmentHeader::State state);
  // Tells whether a file has the beginning of the table.
  [[nodiscard]] bool is_table_saved() const { return saved_.has_value(); }
  // Writes that file again, after it was found damaged. Errors: those of save().
  Result<void> save_again();
  // Writes the table as a segment, in place of what the store has of its blocks. Precondition: they
  // are below first(), or within one segment. Errors: io, disk_full; unverified, if its revisions
  // do not fit their neighbours.
  Result<void> install(const Table& table, bool is_confirmed);
  // The files show that the history once began here. It is below first() after damage.
  [[nodiscard]] Height known_first() const { return std::min(known_first_, first()); }

  // --- the base
  // Uses the base that was written for this height; 0 for none. Errors: io, damaged.
  Result<void> use_base(Height height);
  void mark_base_damaged() { is_base_damaged_ = true; }
  // Stores the doubts durably. Errors: io, disk_full.
  Result<void> set_base_doubts(BaseDoubts doubts);
  [[nodiscard]] Base* base() const { return base_.get(); }  // may be null
  // The height of the base, even if its file cannot be opened; 0 if there is none.
  [[nodiscard]] Height base_height() const { return base_height_; }
  [[nodiscard]] bool is_base_damaged() const {
    return is_base_damaged_ || (base_ != nullptr && base_->is_damaged());
  }
  [[nodiscard]] const BaseDoubts& base_doubts() const { return base_doubts_; }

  [[nodiscard]] Height first() const { return span(0).first; }
  [[nodiscard]] Height last() const { return table_.span().last; }
  // The segments are numbered from 0, and the table follows them.
  [[nodiscard]] std::size_t part_count() const { return segments_.size() + 1; }
  [[nodiscard]] bool is_segment(std::size_t part) const { return part < segments_.size(); }
  // Returns the part that has this block, or else the nearest one.
  [[nodiscard]] std::size_t part_at(Height height) const;
  [[nodiscard]] const Span& span(std::size_t part) const {
    return part < segments_.size() ? segments_[part].span : table_.span();
  }
  // Returns the size of the segments on disk.
  [[nodiscard]] std::uint64_t bytes() const;
  [[nodiscard]] storage::Disk& disk() const { return *disk_; }
  [[nodiscard]] const std::string& directory() const { return directory_; }
  [[nodiscard]] std::size_t table_changes() const { return table_changes_; }
  [[nodiscard]] const Table& table() const { return table_; }
  [[nodiscard]] const std::vector<SegmentHeader>& segments() const { return segments_; }
  [[nodiscard]] const SegmentHeader& header(std::size_t part) const { return segments_[part]; }
  [[nodiscard]] Result<Segment> segment(std::size_t part) const {
    return Segment::open(*disk_, directory_, segments_[part]);
  }

 private:
  Store(storage::Disk& disk, std::string directory, const Head& head, std::size_t table_changes);

  // store_recovery.cpp
  Result<void> find_segments(const Head& head);
  Result<bool> load_table(const SegmentHeader& newest, const Head& head);
  Result<SegmentHeader> read_below(Height first, Height end, bool is_unconfirmed);
  Result<void> find_base(Height first_block);
  Result<void> remove_unfinished_files();

  Result<void> make_directory();
  Result<Table> load_segment(const SegmentHeader& header, Height last) const;
  Result<SegmentHeader> write(const Table& table, bool is_confirmed);
  Result<void> remove_files(storage::HeightRange firsts);
  Result<void> check_neighbours(const Span& span, bool is_confirmed) const;
  void insert(const SegmentHeader& header);
  void mark_gaps();

  storage::Disk* disk_;
  std::string directory_;
  std::size_t table_changes_;
  std::vector<SegmentHeader> segments_;
  Table table_;
  std::optional<SegmentHeader> saved_;  // the file that has the beginning of the table
  Height known_first_ = storage::kHeightMax;
  Height pruned_below_{1};        // No file is left of the segments that end below it.
  bool has_later_files_ = false;  // see open()

  std::shared_ptr<Base> base_;
  Height base_height_;
  bool is_base_damaged_ = false;
  BaseDoubts base_doubts_;
};

}  // namespace paxledger::history
