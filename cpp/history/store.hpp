// The history of a node: the outcomes of its blocks, and an index of the changes of each key.
//
// All of it follows from the blocks. So it is durable only as far as the newest snapshot: a start
// cuts it back to the snapshot that it uses, and derives the rest again.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "history/base.hpp"
#include "history/segment.hpp"
#include "history/table.hpp"

namespace paxledger::history {

// Invariants:
//  1. The segments and the table have the blocks first() … last(), without a gap.
//  2. They are of the chain that open() named.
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
  };
  // Keeps what leads up to `head`, and removes all else. Errors: io.
  static Result<Store> open(storage::Disk& disk, std::string directory, const Head& head,
                            std::size_t table_changes = kTableChanges);
  // Writes the segments below those of another store, for prepend(). It begins with block 1.
  [[nodiscard]] Store beginning() const { return {*disk_, directory_, {}, table_changes_}; }

  // Precondition: it is of the block after last(). Errors: io; disk_full, after which the record
  // is added all the same.
  Result<void> add(kv::BlockRecord record);
  // Makes all durable. Errors: io, disk_full.
  Result<void> save();
  // Precondition: `earlier` is saved, and ends with the block before first().
  void prepend(const Store& earlier);
  // Removes the segments that have no block from `first` on. Errors: io.
  Result<void> prune(Height first);
  // Also gives up what the oldest segment has of the blocks below `first`, such as the names of
  // keys. Precondition: it has that block. Errors: io, disk_full, damaged.
  Result<void> cut(Height first);
  // Uses the base that write_base() made, instead of the one before. Errors: io, damaged.
  Result<void> use_base(Height height);
  // Gives up all segments. Errors: io.
  Result<void> drop_segments() { return prune(table_.span().first); }

  [[nodiscard]] Height first() const { return span(0).first; }
  [[nodiscard]] Height last() const { return table_.span().last; }

  // The segments are numbered from 0, and the table follows them.
  [[nodiscard]] std::size_t part_count() const { return segments_.size() + 1; }
  [[nodiscard]] const Span& span(std::size_t part) const {
    return part < segments_.size() ? segments_[part].span : table_.span();
  }
  // Of the segments on disk.
  [[nodiscard]] std::uint64_t bytes() const;
  [[nodiscard]] Base* base() const { return base_.get(); }  // may be null
  [[nodiscard]] storage::Disk& disk() const { return *disk_; }
  [[nodiscard]] const std::string& directory() const { return directory_; }
  [[nodiscard]] const Table& table() const { return table_; }
  [[nodiscard]] const SegmentHeader& header(std::size_t part) const { return segments_[part]; }
  [[nodiscard]] Result<Segment> segment(std::size_t part) const {
    return Segment::open(*disk_, directory_, segments_[part]);
  }

 private:
  Store(storage::Disk& disk, std::string directory, const Head& head, std::size_t table_changes);
  Result<void> find_segments(const Head& head);
  Result<void> find_base();
  Result<void> remove_other_files();

  storage::Disk* disk_;
  std::string directory_;
  std::size_t table_changes_;
  std::vector<SegmentHeader> segments_;
  Table table_;
  std::shared_ptr<Base> base_;
  std::optional<SegmentHeader> saved_;  // the file that has the beginning of the table
};

}  // namespace paxledger::history
