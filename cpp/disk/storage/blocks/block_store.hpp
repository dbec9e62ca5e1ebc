// The block files: what the cluster decided. disk/storage/blocks/block_file.hpp has the format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/ledger/block.hpp"
#include "disk/storage/blocks/compressed_file.hpp"
#include "disk/storage/blocks/indexed_reader.hpp"
#include "disk/storage/blocks/pruning.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/notice.hpp"
#include "disk/storage/recovery/block_recovery.hpp"

namespace paxledger::storage {

struct BlockStoreOptions {
  std::uint64_t file_bytes = std::uint64_t{64} << 20;  // start a new file above this; < 4 GiB
  // If the system cannot read blocks at start, fetch them from peers. Without peers that is an
  // error, and nothing is moved.
  bool has_peers = true;
  HistoryPolicy history;
};

// Invariants:
//  1. The files hold the blocks first() … height(), one frame each, in order, except for
//     defects(). A file answers for the heights up to the next file, whatever else it holds.
//  2. synced() <= height(); blocks up to synced() survive a power loss.
//  3. Files only grow at the end; a block leaves them only by pruning, for the quarantine
//     or the detached blocks, or once a new file has it.
//  4. After blocks were quarantined that the log counts as durable, the files reach that height
//     again only after all blocks below it are synced.
//  5. The index takes 8 to 16 bytes for each 64 KiB of the files that were read or written.
//     The cache of compressed files takes at most 8 MiB.
//  6. After the first failed write or sync every further append and sync fails. The exception is an
//     append that fails with `disk_full`: it may be repeated from height() on.
// Not thread-safe. Does not own the disk.
class BlockStore {
 public:
  struct Report {
    std::string damage;    // nonempty: detached blocks, with file, offset and height
    Height known_through;  // the highest block that existed before, damaged or not
    std::vector<Notice> notices;
  };
  struct Opened {
    std::unique_ptr<BlockStore> store;
    Report report;
  };
  // Reads all blocks after the snapshot in order, and passes each to `consume`. Blocks up to
  // `known_durable` (LogReport::blocks_through) were synced, so a missing one is damage. Errors:
  // io; configuration (newer format).
  static Result<Opened> open(Disk& disk, const BlockPlace& place, const BlockStoreOptions& options,
                             Height known_durable, const BlockConsumer& consume,
                             const Progress& progress, const BlockStart& start = {});

  // Does not sync. Precondition: the heights continue from height() without a gap.
  Result<void> append(std::span<const ledger::Block> blocks);

  // Syncs all appended blocks, and returns synced().
  Result<Height> sync();

  // Encoded blocks from `first` on: at least one if first <= height(), and more while their frames
  // fit into `bytes_max`, up to a hole or the end of the file. Errors: pruned; io; damaged, with
  // file, offset and height. Damage that a read meets is in defects() afterwards.
  Result<std::vector<SharedBytes>> read(Height first, std::size_t bytes_max);
  // Reads the highest blocks of `range` that can be read, about `bytes_max` of them; perhaps none.
  // They may be untrusted, so the caller checks their hashes. Errors: io.
  Result<BlockRun> read_last(HeightRange range, std::size_t bytes_max);

  // Heights that need a new file: all of a flawed file, or else those that no file has.
  struct Defect {
    HeightRange heights;
    FileDamage damage;
  };
  // Returns those that are known, by rising heights.
  [[nodiscard]] std::vector<Defect> defects() const;
  // Reads and checks the whole file of this height, and updates defects(). Errors: io.
  Result<void> inspect(Height height);
  // Returns the hash that the newer part of the chain demands of this block; nothing if a hole
  // follows it. Errors: io.
  Result<std::optional<Digest>> trusted_hash(Height height);
  // Makes the synced file `temporary` a block file. The file that it replaces goes to the
  // quarantine. Precondition: its heights are below first(), where no file is left; or they are
  // within one defect, which has no readable block above them. Errors: io, disk_full.
  Result<void> install(const std::string& temporary, HeightRange heights);

  // Moves the blocks from `first` on to quarantine, durably. height() becomes first - 1, or less if
  // a hole ends there. It stays at least first() - 1. All detached blocks go too.
  Result<void> quarantine_from(Height first);

  // Gives up the oldest files that have no block above `through`, if the policy does not keep them
  // or they end below `unwanted_below`; but never the last one. sweep_blocks() removes them.
  // Errors: see append().
  Result<void> prune(Height through, Timestamp now, Height unwanted_below = {});
  // What first() would be after that.
  [[nodiscard]] Height first_after_pruning(Height through, Timestamp now,
                                           Height unwanted_below = {});
  // The first block that the policy keeps, whatever the snapshots need. It is 1 if the policy would
  // keep more than the files hold.
  [[nodiscard]] Height first_by_policy(Timestamp now);
  // Gives up the blocks of the oldest file that are below `first`, by copying the others to a new
  // file. Errors: bad_request (`first` is not within that file), damaged (repair it first), io,
  // disk_full. Only one that comes after the copy makes the store fail.
  Result<void> cut(Height first);

  // Another thread calls compress_block_file() between these two. One runs at a time.
  struct Compression {
    Height first;
    std::string path;
    std::string target;
    std::uint64_t plain_bytes = 0;
  };
  // For the first closed file above `after` that is plain and was not left so, if there is one.
  [[nodiscard]] std::optional<Compression> begin_compression(Height after = {});
  // Replaces the file, unless there are no `bytes` or it has changed. Errors: see append().
  Result<void> end_compression(const Compression& work, std::optional<std::uint64_t> bytes);
  // Ends the work too. The file is not offered again until it changes, or the store is reopened.
  void leave_plain(const Compression& work);
  [[nodiscard]] bool compresses_pruned_file() const {
    return compressing_ && *compressing_ < first_;
  }

  [[nodiscard]] Height first() const { return first_; }
  [[nodiscard]] Height height() const { return height_; }
  [[nodiscard]] Height synced() const { return synced_; }
  [[nodiscard]] std::uint64_t unsynced_bytes() const { return unsynced_bytes_; }
  [[nodiscard]] const BlockPlace& place() const { return place_; }
  [[nodiscard]] const BlockStoreOptions& options() const { return options_; }
  // The write or sync that has failed, if one has (invariant 6).
  [[nodiscard]] const Error* failure() const { return failed_ ? &failure_ : nullptr; }
  // Both count since open().
  [[nodiscard]] std::uint64_t appended_bytes() const { return appended_bytes_; }
  [[nodiscard]] std::uint64_t damage_found() const { return damage_found_; }

  // The current size of the files, for verify_blocks() in another thread.
  struct Extent {
    struct FileExtent {
      Height first;
      std::uint64_t bytes = 0;
    };
    std::vector<FileExtent> files;
    Height height;
    std::uint64_t bytes = 0;
    Height first{1};
    std::optional<Digest> previous;  // the hash before `first`, if a snapshot tells it
    std::uint64_t stored_bytes = 0;  // on disk; the other sizes are those of the plain bytes
  };
  [[nodiscard]] Extent extent() const;

 private:
  BlockStore(Disk& disk, BlockPlace place, BlockStoreOptions options);
  Result<void> begin_file(Height first, const Digest& previous);
  Result<void> write(std::span<const ledger::Block> blocks);
  Result<void> write_frames(std::string_view frames, std::string_view rest);
  Result<std::unique_ptr<File>> open_to_write(Height first);
  Result<void> open_head();
  Result<void> write_unsynced_again();
  Result<void> cut_off(Height file_first, std::uint64_t offset);
  Result<void> move_chain_from(Height first);
  Result<void> move_from(Height file_first, std::uint64_t offset);
  [[nodiscard]] bool file_ends_at(Height first, std::uint64_t offset);
  Result<void> remove_empty_head();
  Result<std::uint64_t> end_of(std::size_t file, Height height);

  // block_store_old_files.cpp
  std::size_t count_unwanted(Height first_max, Timestamp now, Height unwanted_below);
  std::optional<bool> began_too_early(std::size_t file, Timestamp now);
  Result<void> begin_with(Height first);
  Result<void> write_cut(Height first);

  // block_store_holes.cpp
  Result<void> survey(std::size_t file, bool is_thorough);
  Result<void> index_file(std::size_t file);
  void forget_damage_above(std::size_t file);
  Result<void> detach_from(Height file_first, std::uint64_t offset, std::vector<Notice>& notices);
  Result<void> detach_rest_of(Height file_first, std::uint64_t offset);

  // block_store_reads.cpp
  std::optional<Timestamp> began(std::size_t file);
  // The result is valid until the next call.
  Result<IndexedReader> reader(std::size_t file);
  void close_reader();
  // Counts the files that begin at or below this height.
  [[nodiscard]] std::size_t files_through(Height height) const;
  [[nodiscard]] HeightRange heights_of(std::size_t file) const;

  [[nodiscard]] std::string path_of(Height first) const;
  Result<void> fail(const Error& error);

  Disk& disk_;
  BlockPlace place_;
  BlockStoreOptions options_;
  std::vector<BlockFile> files_;  // in height order; the last one is the head
  std::unique_ptr<File> head_;    // null: the next append begins a new file
  std::unique_ptr<File> reader_;  // of the file read last
  std::size_t reader_file_ = 0;
  std::shared_ptr<PieceCache> pieces_ = std::make_shared<PieceCache>(32);
  std::optional<Height> compressing_;
  bool is_compression_stale_ = false;  // its file may have changed
  Height first_;
  std::optional<ChainHead> snapshot_;  // that the start used
  Height height_;
  std::optional<Digest> hash_;  // of that block; unknown after quarantine_from()
  Height synced_;
  Height known_durable_;  // as the log says, although blocks may have been quarantined since
  std::uint64_t unsynced_bytes_ = 0;
  std::uint64_t writeback_end_ = 0;  // offset in the head up to which start_writeback() was called
  std::uint64_t appended_bytes_ = 0;
  std::uint64_t damage_found_ = 0;
  bool directory_dirty_ = false;
  bool failed_ = false;
  Error failure_;
};

}  // namespace paxledger::storage
