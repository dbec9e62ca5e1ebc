// What becomes of the old block files: they are compressed, and pruned.
#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/block_store.hpp"

namespace paxledger::storage {

// --- compression --------------------------------------------------------------------------------

std::optional<BlockStore::Compression> BlockStore::begin_compression(Height after) {
  if (failed_ || compressing_) return std::nullopt;
  for (std::size_t next = 1; next < files_.size() && files_[next].first <= synced_; ++next) {
    const BlockFile& file = files_[next - 1];
    const bool is_settled = file.compressed_bytes > 0 || file.is_left_plain;
    if (is_settled || file.damage || file.first <= after) continue;
    compressing_ = file.first;
    is_compression_stale_ = false;
    return Compression{file.first, path_of(file.first), path_of(file.first) + ".compressed.new",
                       file.end};
  }
  return std::nullopt;
}

Result<void> BlockStore::end_compression(const Compression& work,
                                         std::optional<std::uint64_t> bytes) {
  compressing_.reset();
  if (failed_ || !bytes || is_compression_stale_ || work.first < first_) {
    (void)disk_.remove(work.target);  // else the next start does
    return {};
  }
  const std::size_t through = files_through(work.first);
  invariant(through > 0 && files_[through - 1].first == work.first && through < files_.size(),
            "a compressed file replaces a closed file of the store");
  if (auto renamed = disk_.rename(work.target, work.path); !renamed) {
    (void)disk_.remove(work.target);
    return fail(renamed.error());
  }
  files_[through - 1].compressed_bytes = *bytes;
  reader_.reset();
  const auto settled = disk_.sync_directory(place_.directory);
  return settled ? settled : fail(settled.error());
}

void BlockStore::leave_plain(const Compression& work) {
  compressing_.reset();
  const auto file = std::ranges::find(files_, work.first, &BlockFile::first);
  if (file != files_.end() && !is_compression_stale_) file->is_left_plain = true;
}

// --- pruning ------------------------------------------------------------------------------------

// Returns nothing if the first block cannot be read, or if a clock was wrong.
std::optional<bool> BlockStore::began_too_early(std::size_t file, Timestamp now) {
  const auto time = began(file);
  if (!time || *time > now) return std::nullopt;
  const auto age_max = *options_.history.age_max / std::chrono::microseconds(1);
  return now.microseconds() - time->microseconds() >= static_cast<std::uint64_t>(age_max);
}

// Counts the oldest files that may go, so that the history begins at `first_max` or below.
std::size_t BlockStore::count_unwanted(Height first_max, Timestamp now, Height unwanted_below) {
  const HistoryPolicy& policy = options_.history;
  if (!policy.prunes() && unwanted_below <= first_) return 0;
  // The gap of a long absence counts as one full file. So the node gives up what lies below it
  // when its peers have, and does not wait for blocks that its policy would not keep.
  const auto bytes_of = [this](const BlockFile& file) {
    return file.end + (file.damage && !file.damage->is_flawed ? options_.file_bytes : 0);
  };
  std::uint64_t bytes = 0;
  for (const BlockFile& file : files_) bytes += bytes_of(file);

  std::size_t count = 0;
  for (std::size_t next = 1; next < files_.size() && files_[next].first <= first_max; ++next) {
    const bool is_too_much = policy.bytes_max && bytes > *policy.bytes_max;
    bytes -= bytes_of(files_[next - 1]);
    if (!is_too_much && files_[next].first > unwanted_below) {
      if (!policy.age_max) break;
      // All blocks of a file are older than the first one of the next file.
      const auto is_too_old = began_too_early(next, now);
      if (!is_too_old) continue;  // The next files decide.
      if (!*is_too_old) break;
    }
    count = next;
  }
  return count;
}

Height BlockStore::first_after_pruning(Height through, Timestamp now, Height unwanted_below) {
  // Keep a synced block, so that a crash leaves the file at which the history starts.
  const std::size_t count = count_unwanted(std::min(through.next(), synced_), now, unwanted_below);
  return count == 0 ? first_ : files_[count].first;
}

Height BlockStore::first_by_policy(Timestamp now) {
  const HistoryPolicy& policy = options_.history;
  if (files_.empty()) return Height(1);
  const std::size_t count = count_unwanted(height_, now, {});
  const bool has_enough = count > 0 || (policy.bytes_max && extent().bytes >= *policy.bytes_max) ||
                          (policy.age_max && began_too_early(0, now).value_or(false));
  return has_enough ? files_[count].first : Height(1);
}

Result<void> BlockStore::prune(Height through, Timestamp now, Height unwanted_below) {
  if (failed_) return failure_;
  const Height first = first_after_pruning(through, now, unwanted_below);
  return first == first_ ? Result<void>() : begin_with(first);
}

// Records the first block, and gives up the files that begin below it.
Result<void> BlockStore::begin_with(Height first) {
  const auto recorded = write_first_block(disk_, place_.directory, first);
  if (!recorded) return fail(recorded.error());
  std::erase_if(files_, [first](const BlockFile& file) { return file.first < first; });
  if (files_.empty()) head_.reset();
  if (compressing_ && *compressing_ < first) is_compression_stale_ = true;
  first_ = first;
  close_reader();
  return {};
}

Result<void> BlockStore::write_cut(Height first) {
  ASSIGN_OR_RETURN(bytes, read(first, 0));
  ASSIGN_OR_RETURN(block, ledger::decode_block(bytes.front()));
  ASSIGN_OR_RETURN(indexed, reader(0));
  ASSIGN_OR_RETURN(offset, indexed.offset_of(first));
  ASSIGN_OR_RETURN(source, open_block_file(disk_, path_of(files_.front().first)));
  return write_plain_file(disk_, cut_path(place_.directory, first),
                          encode_block_file_header({place_.cluster, first, block.header.previous}),
                          *source.file, offset, files_.front().end);
}

Result<void> BlockStore::cut(Height first) {
  RETURN_IF_ERROR(sync());
  if (first <= first_ || first > synced_ || files_through(first) > 1) {
    return Error{ErrorCode::bad_request,
                 "block " + std::to_string(first.value()) + " is not within the oldest file"};
  }
  if (files_through(height_below(first)) == 0) return begin_with(first);
  if (!files_.front().damage) RETURN_IF_ERROR(survey(0, false));
  const BlockFile& oldest = files_.front();
  if (oldest.last_run_in(heights_of(0).from(first)).empty()) return begin_with(first);
  if (oldest.damage && oldest.damage->is_flawed)
    return Error{ErrorCode::damaged, oldest.damage->text};
  RETURN_IF_ERROR(write_cut(first));

  // From here on only the next start can tell which files count.
  const auto use_copy = [&]() -> Result<void> {
    RETURN_IF_ERROR(begin_with(first));
    RETURN_IF_ERROR(finish_cut(disk_, place_.directory, first));
    files_.insert(files_.begin(), {.first = first, .indexed = false});
    return files_.size() == 1 ? open_head() : index_file(0);
  };
  const auto used = use_copy();
  return used ? used : fail({ErrorCode::io, used.error().message});
}

}  // namespace paxledger::storage
