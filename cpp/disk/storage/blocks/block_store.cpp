#include "disk/storage/blocks/block_store.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/detached_blocks.hpp"
#include "disk/storage/recovery/block_recovery.hpp"
#include "disk/storage/recovery/quarantine.hpp"

namespace paxledger::storage {

namespace {

constexpr std::size_t kCopyBytes = std::size_t{4} << 20;
// Bytes between two calls of start_writeback(). Smaller pieces would be written more than once,
// because the next append changes their last page.
constexpr std::uint64_t kWritebackBytes = std::uint64_t{256} << 10;
// Larger ops are written from where they are, because a copy costs more than a system call.
constexpr std::size_t kCopiedOpsBytesMax = std::size_t{64} << 10;

}  // namespace

BlockStore::BlockStore(Disk& disk, BlockPlace place, BlockStoreOptions options)
    : disk_(disk), place_(std::move(place)), options_(options) {
  invariant(options_.file_bytes + kBlockBytesMax < UINT32_MAX, "offsets fit into 32 bits");
}

Result<void> BlockStore::fail(const Error& error) {
  if (error.code == ErrorCode::disk_full) return error;
  failed_ = true;
  failure_ = error;
  return error;
}

std::string BlockStore::path_of(Height first) const {
  return place_.directory + "/" + block_file_name(first);
}

Result<BlockStore::Opened> BlockStore::open(Disk& disk, const BlockPlace& place,
                                            const BlockStoreOptions& options, Height known_durable,
                                            const BlockConsumer& consume, const Progress& progress,
                                            const BlockStart& start) {
  ASSIGN_OR_RETURN(found, recover_blocks(disk, place, known_durable, consume, progress,
                                         FrameIndex::kStrideBytes, start));
  if (found.unreadable && !options.has_peers) return Error{ErrorCode::io, found.text};
  Opened opened;
  std::unique_ptr<BlockStore> store(new BlockStore(disk, place, options));
  store->files_ = std::move(found.files);
  store->height_ = found.height;
  store->first_ = start.first;
  store->hash_ = found.hash;
  store->snapshot_ = start.snapshot;
  // If no known block is missing, append() has synced all but the last one.
  store->known_durable_ = known_durable;
  if (known_durable > Height(0) && found.height >= known_durable) {
    store->synced_ = Height(known_durable.value() - 1);
  }
  opened.report.known_through = found.known_through;
  using Rest = RecoveredBlocks::Rest;
  if (found.rest == Rest::damaged) {
    opened.report.damage = found.text;
    RETURN_IF_ERROR(store->detach_from(found.rest_file, found.rest_offset, opened.report.notices));
  } else if (found.rest == Rest::torn) {
    opened.report.notices.push_back(
        {Notice::Level::warning,
         found.text + "; it was not completely written before a crash, and is cut off"});
    RETURN_IF_ERROR(store->cut_off(found.rest_file, found.rest_offset));
  }
  RETURN_IF_ERROR(store->open_head());
  RETURN_IF_ERROR(store->write_unsynced_again());
  RETURN_IF_ERROR(store->sync());
  opened.store = std::move(store);
  return opened;
}

// A compressed file becomes a plain one again. That takes damage or a divergence.
Result<std::unique_ptr<File>> BlockStore::open_to_write(Height first) {
  const auto file = std::ranges::find(files_, first, &BlockFile::first);
  invariant(file != files_.end(), "only a file with an intact header is written to");
  file->is_left_plain = false;
  // The start may have failed to look at a file that it did not need.
  if (file->compressed_bytes > 0 || file->end == 0) {
    ASSIGN_OR_RETURN(old, salvage_block_file(disk_, path_of(first)));
    RETURN_IF_ERROR(write_plain_file(disk_, path_of(first), {}, *old.file, 0, old.size));
    file->compressed_bytes = 0;
    close_reader();
  }
  return disk_.open(path_of(first), Disk::Access::write);
}

Result<void> BlockStore::cut_off(Height file_first, std::uint64_t offset) {
  const std::string path = path_of(file_first);
  if (offset < kBlockFileHeaderBytes) {
    RETURN_IF_ERROR(disk_.remove(path));
    return disk_.sync_directory(place_.directory);
  }
  ASSIGN_OR_RETURN(file, open_to_write(file_first));
  RETURN_IF_ERROR(file->truncate(offset));
  return file->sync();
}

// Moves everything from `offset` of the file on to quarantine. Each step may be repeated after a
// crash, because the intact part stays in place until the copy is durable.
Result<void> BlockStore::move_from(Height file_first, std::uint64_t offset) {
  ASSIGN_OR_RETURN(firsts, list_block_files(disk_, place_.directory));
  const bool keeps_part = offset > kBlockFileHeaderBytes;
  for (auto first = firsts.rbegin(); first != firsts.rend() && *first >= file_first; ++first) {
    const std::string name = block_file_name(*first);
    if (*first > file_first || !keeps_part) {
      RETURN_IF_ERROR(move_to_quarantine(disk_, place_.directory, name, place_.quarantine));
      continue;
    }
    // Removing a wrong chain matters more than its copy, and frees space.
    const auto copied = copy_to_quarantine(disk_, place_.directory, name, place_.quarantine);
    if (!copied && copied.error().code != ErrorCode::disk_full) return copied.error();
  }
  for (const std::string& directory : {place_.quarantine, place_.directory}) {
    RETURN_IF_ERROR(disk_.sync_directory(directory));
  }
  if (keeps_part) RETURN_IF_ERROR(cut_off(file_first, offset));
  while (!files_.empty() &&
         (files_.back().first > file_first || (files_.back().first == file_first && !keeps_part))) {
    files_.pop_back();
  }
  return {};
}

bool BlockStore::file_ends_at(Height first, std::uint64_t offset) {
  const auto file = open_block_file(disk_, path_of(first));
  return file && file->size <= offset;
}

Result<void> BlockStore::open_head() {
  head_.reset();
  if (files_.empty()) return {};
  RETURN_IF_ERROR(index_file(files_.size() - 1));
  // Nothing is appended to a damaged file, but its newest blocks may still need a sync.
  const BlockFile& last = files_.back();
  if (last.damage && last.compressed_bytes > 0) return {};
  if (last.damage && last.run_from(height_).empty()) {
    if (last.damage->is_flawed) return {};
    // The snapshot of a peer has left it behind, perhaps before the last process had synced it.
    ASSIGN_OR_RETURN(closed, disk_.open(path_of(last.first), Disk::Access::write));
    RETURN_IF_ERROR(closed->sync());
    return disk_.sync_directory(place_.directory);
  }
  ASSIGN_OR_RETURN(file, open_to_write(last.first));
  head_ = std::move(file);
  writeback_end_ = files_.back().end;
  return {};
}

// Precondition: the last file has no block.
Result<void> BlockStore::remove_empty_head() {
  const std::string path = path_of(files_.back().first);
  ASSIGN_OR_RETURN(exists, disk_.exists(path));
  if (exists) RETURN_IF_ERROR(disk_.remove(path));
  head_.reset();
  files_.pop_back();
  close_reader();
  return disk_.sync_directory(place_.directory);
}

// After a failed sync the kernel may hold clean pages that the disk does not have. Writing them
// again makes them part of the next sync. The same applies to the header and directory entry of a
// file without a synced block.
Result<void> BlockStore::write_unsynced_again() {
  if (head_ == nullptr) return {};
  const BlockFile& file = files_.back();
  if (synced_ >= height_ && synced_ >= file.first) return {};
  const Height from = file.last_run_in({synced_.next(), height_}).first;
  std::uint64_t start = 0;
  if (from != file.first) {
    ASSIGN_OR_RETURN(source, reader(files_.size() - 1));
    ASSIGN_OR_RETURN(offset, source.offset_of(from));
    start = offset;
  }
  unsynced_bytes_ = file.end - start;
  directory_dirty_ = true;
  std::string piece;
  for (std::uint64_t offset = start; offset < file.end; offset += piece.size()) {
    piece.resize(std::min<std::uint64_t>(kCopyBytes, file.end - offset));
    RETURN_IF_ERROR(head_->read_at(offset, piece));
    RETURN_IF_ERROR(head_->write_at(offset, piece));
  }
  return {};
}

Result<void> BlockStore::append(std::span<const ledger::Block> blocks) {
  if (failed_) return failure_;
  if (height_ < known_durable_ && height_.plus(blocks.size()) >= known_durable_) {
    // Sync before writing the last missing block, because the next start takes it as a proof that
    // none is missing.
    const std::size_t before = known_durable_.value() - height_.value() - 1;
    RETURN_IF_ERROR(write(blocks.first(before)));
    RETURN_IF_ERROR(sync());
    blocks = blocks.subspan(before);
  }
  return write(blocks);
}

Result<void> BlockStore::write(std::span<const ledger::Block> blocks) {
  std::string frames;
  std::vector<std::uint64_t> offsets;
  const auto flush = [&](std::string_view rest = {}) -> Result<void> {
    RETURN_IF_ERROR(write_frames(frames, rest));
    for (const std::uint64_t offset : offsets) files_.back().frames.add(offset);
    height_ = height_.plus(offsets.size());
    hash_ = blocks[height_.value() - blocks.front().header.height.value()].hash;
    frames.clear();
    offsets.clear();
    return {};
  };
  for (const ledger::Block& block : blocks) {
    const Height height = height_.plus(offsets.size()).next();
    invariant(block.header.height == height, "blocks are appended in height order");
    if (head_ == nullptr || files_.back().damage ||
        files_.back().end + frames.size() >= options_.file_bytes) {
      if (!frames.empty()) RETURN_IF_ERROR(flush());
      RETURN_IF_ERROR(begin_file(height, block.header.previous));
    }
    offsets.push_back(files_.back().end + frames.size());
    append_frame(frames, height, ledger::encode_header(block.header), block.ops.view());
    if (block.ops.size() <= kCopiedOpsBytesMax) {
      frames += block.ops.view();
    } else {
      RETURN_IF_ERROR(flush(block.ops.view()));
    }
  }
  return frames.empty() ? Result<void>() : flush();
}

// `rest` is the end of the last frame.
Result<void> BlockStore::write_frames(std::string_view frames, std::string_view rest) {
  BlockFile& file = files_.back();
  auto written = head_->write_at(file.end, frames);
  if (written && !rest.empty()) written = head_->write_at(file.end + frames.size(), rest);
  if (!written) return fail(written.error());
  const std::size_t bytes = frames.size() + rest.size();
  file.end += bytes;
  unsynced_bytes_ += bytes;
  appended_bytes_ += bytes;
  if (file.end - writeback_end_ >= kWritebackBytes) {
    head_->start_writeback(writeback_end_, file.end - writeback_end_);
    writeback_end_ = file.end;
  }
  return {};
}

Result<void> BlockStore::begin_file(Height first, const Digest& previous) {
  // Recovery relies on this: only the last file may have blocks that were never synced.
  RETURN_IF_ERROR(sync());
  if (!files_.empty() && files_.back().first == first) {
    if (const auto removed = remove_empty_head(); !removed) return fail(removed.error());
  }
  auto file = disk_.open(path_of(first), Disk::Access::create);
  if (!file) return fail(file.error());
  const std::string header = encode_block_file_header({place_.cluster, first, previous});
  const auto written = (*file)->write_at(0, header);
  if (!written) {
    (void)disk_.remove(path_of(first));  // so that it can be created again
    return fail(written.error());
  }
  head_ = std::move(*file);
  writeback_end_ = 0;
  files_.push_back({first, FrameIndex(), header.size()});
  unsynced_bytes_ += header.size();
  directory_dirty_ = true;
  return {};
}

Result<Height> BlockStore::sync() {
  if (failed_) return failure_;
  if (head_ != nullptr && unsynced_bytes_ > 0) {
    const auto synced = head_->sync();
    if (!synced) return fail(synced.error()).error();
  }
  if (directory_dirty_) {
    const auto settled = disk_.sync_directory(place_.directory);
    if (!settled) return fail(settled.error()).error();
  }
  directory_dirty_ = false;
  unsynced_bytes_ = 0;
  synced_ = height_;
  return synced_;
}

// Returns the offset after this block.
Result<std::uint64_t> BlockStore::end_of(std::size_t file, Height height) {
  ASSIGN_OR_RETURN(source, reader(file));
  ASSIGN_OR_RETURN(offset, source.offset_of(height));
  ASSIGN_OR_RETURN(blocks, source.read_first({height, height}, 0));
  return offset + kFrameHeaderBytes + blocks.front().size();
}

Result<void> BlockStore::quarantine_from(Height first) {
  if (failed_) return failure_;
  invariant(first > Height(0), "block 0 is genesis and in no file");
  const auto moved = move_chain_from(first);
  return moved ? moved : fail(moved.error());
}

Result<void> BlockStore::move_chain_from(Height first) {
  DetachedBlocks detached(disk_, place_);
  RETURN_IF_ERROR(detached.list());
  while (!detached.entries().empty()) RETURN_IF_ERROR(detached.release(0, true));
  if (files_.empty()) return {};
  first = std::max(first, files_.front().first);
  if (first > height_) return {};
  known_durable_ = std::max(known_durable_, synced_);

  const std::size_t index = files_through(first) - 1;
  close_reader();
  RETURN_IF_ERROR(survey(index, false));
  const Height file_first = files_[index].first;
  const HeightRange kept = files_[index].last_run_in({file_first, height_below(first)});
  ASSIGN_OR_RETURN(offset, kept.empty() ? std::uint64_t{0} : end_of(index, kept.last));

  head_.reset();
  close_reader();
  is_compression_stale_ = true;
  RETURN_IF_ERROR(move_from(file_first, offset));
  height_ = kept.empty() ? height_below(file_first) : kept.last;
  hash_.reset();
  if (snapshot_ && snapshot_->height > height_) snapshot_.reset();
  synced_ = std::min(synced_, height_);
  unsynced_bytes_ = 0;
  if (!files_.empty()) files_.back().indexed = false;
  return open_head();
}

BlockStore::Extent BlockStore::extent() const {
  Extent extent;
  extent.height = height_;
  extent.first = first_;
  if (snapshot_ && snapshot_->height.next() == first_) extent.previous = snapshot_->hash;
  for (const BlockFile& file : files_) {
    extent.files.push_back({file.first, file.end});
    extent.bytes += file.end;
    extent.stored_bytes += file.compressed_bytes > 0 ? file.compressed_bytes : file.end;
  }
  return extent;
}

}  // namespace paxledger::storage
