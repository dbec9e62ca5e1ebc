// What becomes of the old block files: they are compressed, and pruned.
#include <algorithm>
#include <utility>

#include "storage/blocks/block_file.hpp"
#include "storage/blocks/block_store.hpp"

namespace paxledger::storage {

// --- compression --------------------------------------------------------------------------------

std::optional<BlockStore::Compression> BlockStore::begin_compression(Height after) {
  if (failed_ || compressing_) return std::nullopt;
  for (std::size_t next = 1; next < files_.size() && files_[next].first <= synced_; ++next) {
    const BlockFile& file = files_[next - 1];
    if (file.compressed_bytes > 0 || file.first <= after) continue;
    compressing_ = file.first;
    is_compression_stale_ = false;
    return Compression{file.first, path_of(file.first), path_of(file.first) + ".compressed.new"};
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
  if (auto renamed = disk_.rename(work.target, work.path); !renamed) {
    (void)disk_.remove(work.target);
    return fail(renamed.error());
  }
  files_[file_of(work.first)].compressed_bytes = *bytes;
  reader_.reset();
  const auto settled = disk_.sync_directory(place_.directory);
  return settled ? settled : fail(settled.error());
}

// --- pruning ------------------------------------------------------------------------------------

Height BlockStore::first_after_pruning(Height through, Timestamp now, Height unwanted_below) {
  const HistoryPolicy& policy = options_.history;
  if (!policy.prunes() && unwanted_below <= first_) return first_;
  std::uint64_t bytes = extent().bytes;
  std::size_t count = 0;
  // Keep a synced block, so that a crash leaves the file at which the history starts.
  const Height first_max = std::min(through.next(), synced_);
  for (std::size_t next = 1; next < files_.size() && files_[next].first <= first_max; ++next) {
    const bool is_too_much = policy.bytes_max && bytes > *policy.bytes_max;
    bytes -= files_[next - 1].end;
    if (!is_too_much && files_[next].first > unwanted_below) {
      if (!policy.age_max) break;
      // All blocks of a file are older than the first one of the next file.
      const auto ended = began(next);
      if (!ended || *ended > now) continue;  // a clock was wrong: the next files decide
      const auto age_max =
          static_cast<std::uint64_t>(*policy.age_max / std::chrono::microseconds(1));
      if (now.microseconds() - ended->microseconds() < age_max) break;
    }
    count = next;
  }
  return count == 0 ? first_ : files_[count].first;
}

Result<void> BlockStore::prune(Height through, Timestamp now, Height unwanted_below) {
  if (failed_) return failure_;
  const Height first = first_after_pruning(through, now, unwanted_below);
  if (first == first_) return {};
  const auto recorded = write_first_block(disk_, place_.directory, first);
  if (!recorded) return fail(recorded.error());
  begin_with(first);
  return {};
}

void BlockStore::begin_with(Height first) {
  files_.erase(files_.begin(), files_.begin() + static_cast<std::ptrdiff_t>(file_of(first)));
  first_ = first;
  previous_.reset();
  reader_.reset();
  pieces_->clear();
}

Result<void> BlockStore::write_cut(Height first) {
  const auto bytes = read(first, 0);
  const auto block = bytes ? ledger::decode_block(bytes->front()) : bytes.error();
  const auto offset = block ? offset_of(0, first) : block.error();
  const auto source = offset ? reader(0) : offset.error();
  if (!source) return source.error();
  return write_plain_file(disk_, cut_path(place_.directory, first),
                          encode_block_file_header({place_.cluster, first, block->header.previous}),
                          **source, *offset, files_.front().end);
}

Result<void> BlockStore::cut(Height first) {
  if (auto synced = sync(); !synced) return synced.error();
  if (first <= first_ || first > synced_ || files_.front().first != first_ || file_of(first) != 0) {
    return Error{ErrorCode::bad_request,
                 "block " + std::to_string(first.value()) + " is not within the oldest file"};
  }
  if (auto written = write_cut(first); !written) return written;

  // From here on only the next start can tell which files count.
  auto done = write_first_block(disk_, place_.directory, first);
  if (done) done = finish_cut(disk_, place_.directory, first);
  if (done) {
    files_.front() = {first, FrameIndex(), 0, false};
    begin_with(first);
    done = index_file(0);
  }
  if (done && files_.size() == 1) done = open_head();
  return done ? done : fail({ErrorCode::io, done.error().message});
}

}  // namespace paxledger::storage
