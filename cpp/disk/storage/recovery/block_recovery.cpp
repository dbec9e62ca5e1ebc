#include "disk/storage/recovery/block_recovery.hpp"

#include <algorithm>
#include <utility>

#include "base/digest.hpp"
#include "base/try.hpp"
#include "core/ledger/block.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/compressed_file.hpp"

namespace paxledger::storage {

namespace {

using Rest = RecoveredBlocks::Rest;

class BlockRecovery {
 public:
  BlockRecovery(Disk& disk, const BlockPlace& place, Height known_durable,
                const BlockConsumer& consume, const Progress& progress, std::uint64_t stride)
      : disk_(disk),
        place_(place),
        known_durable_(known_durable),
        consume_(consume),
        progress_(progress),
        stride_(stride),
        hash_(ledger::genesis(place.cluster)) {}

  Result<RecoveredBlocks> run(const BlockStart& start);

 private:
  Result<void> list_files(Height first);
  Result<void> survey_to_snapshot(Height first);
  Result<void> skip_to_snapshot(FrameReader& reader);
  Result<void> read_file(std::size_t index);
  Result<void> check_header(FrameReader& reader, bool last);
  Result<void> read_frames(FrameReader& reader, std::size_t index);
  Result<void> judge(FrameReader& reader, const FrameReader::Step& step, bool last);
  Result<std::string> take_block(std::string_view data);
  void find_known_through();
  void stop(Rest rest, const std::string& path, std::uint64_t offset, const std::string& what);
  void report_progress(std::uint64_t done_in_file);
  [[nodiscard]] std::string path_of(Height first) const;

  Disk& disk_;
  const BlockPlace& place_;
  Height known_durable_;
  const BlockConsumer& consume_;
  const Progress& progress_;
  std::uint64_t stride_;
  std::vector<Height> firsts_;
  std::vector<std::uint64_t> sizes_;
  std::uint64_t total_ = 0;
  std::uint64_t done_before_ = 0;  // bytes of the files before the current one
  std::uint64_t reported_ = 0;
  Height snapshot_;
  Digest hash_;  // of block result_.height
  RecoveredBlocks result_;
};

std::string BlockRecovery::path_of(Height first) const {
  return place_.directory + "/" + block_file_name(first);
}

// Files that end below the snapshot are not read.
Result<void> BlockRecovery::list_files(Height first) {
  ASSIGN_OR_RETURN(firsts, list_block_files(disk_, place_.directory));
  for (auto each = firsts.begin(); each != firsts.end(); ++each) {
    if (*each < first) continue;
    const auto file = salvage_block_file(disk_, path_of(*each));
    const std::uint64_t bytes = file ? file->size : 0;
    if (each + 1 != firsts.end() && *(each + 1) <= snapshot_) {
      result_.files.push_back(
          {*each, FrameIndex(stride_), bytes, false, {}, file ? file->compressed_bytes : 0});
      continue;
    }
    firsts_.push_back(*each);
    sizes_.push_back(bytes);
    total_ += bytes;
  }
  return {};
}

Result<RecoveredBlocks> BlockRecovery::run(const BlockStart& start) {
  if (start.snapshot) {
    snapshot_ = start.snapshot->height;
    hash_ = start.snapshot->hash;
  }
  RETURN_IF_ERROR(list_files(start.first));
  if (!firsts_.empty() && firsts_.front() <= snapshot_) {
    RETURN_IF_ERROR(survey_to_snapshot(firsts_.front()));
  }
  result_.height = std::max(height_below(start.first), snapshot_);
  result_.rest_file = start.first;
  for (std::size_t i = 0; i < firsts_.size() && result_.rest == Rest::none; ++i) {
    const auto read = read_file(i);
    if (read) continue;
    if (read.error().code == ErrorCode::configuration) return read.error();
    if (!result_.files.empty() && result_.files.back().first == firsts_[i]) {
      result_.rest_offset = result_.files.back().end;
    }
    stop(Rest::damaged, path_of(firsts_[i]), result_.rest_offset, read.error().message);
    result_.unreadable = true;
  }
  const Height height = result_.height;
  result_.hash = hash_;
  result_.known_through = std::max({result_.known_through, height, known_durable_});
  if (result_.rest == Rest::damaged) {
    find_known_through();
  } else if (height < known_durable_) {
    // The files are intact, but the log knows of more blocks.
    const std::string missing = "the blocks " + std::to_string(height.value() + 1) + " to " +
                                std::to_string(known_durable_.value()) +
                                " are missing from the end of " +
                                (firsts_.empty() ? place_.directory : path_of(firsts_.back()));
    result_.text += (result_.text.empty() ? "" : "; ") + missing;
    result_.rest = Rest::damaged;
    if (result_.rest_offset == 0 && !result_.files.empty()) {
      result_.rest_file = result_.files.back().first;
      result_.rest_offset = result_.files.back().end;
    }
  }
  if (progress_) progress_(total_, total_);
  return std::move(result_);
}

void BlockRecovery::stop(Rest rest, const std::string& path, std::uint64_t offset,
                         const std::string& what) {
  result_.rest = rest;
  result_.text = path + " at offset " + std::to_string(offset) + ", height " +
                 std::to_string(result_.height.value() + 1) + ": " + what;
}

void BlockRecovery::report_progress(std::uint64_t done_in_file) {
  const std::uint64_t done = done_before_ + done_in_file;
  if (!progress_ || done - reported_ < kProgressStep) return;
  reported_ = done;
  progress_(done, total_);
}

Result<void> BlockRecovery::read_file(std::size_t index) {
  const Height first = firsts_[index];
  const bool last = index + 1 == firsts_.size();
  result_.rest_file = first;
  result_.rest_offset = 0;
  const bool has_snapshot = first <= snapshot_;
  if (!has_snapshot && first != result_.height.next()) {
    // Name the next file, because that of the missing blocks does not exist.
    stop(Rest::damaged, path_of(first), 0,
         first > result_.height
             ? "the blocks " + std::to_string(result_.height.value() + 1) + " to " +
                   std::to_string(first.value() - 1) + " before this file are missing"
             : "the file repeats heights of the file before it");
    return {};
  }
  const bool ends_with_snapshot = !last && firsts_[index + 1] == snapshot_.next();
  if (ends_with_snapshot) return {};

  ASSIGN_OR_RETURN(file, salvage_block_file(disk_, path_of(first)));
  FrameReader reader(*file.file, path_of(first), file.size);
  RETURN_IF_ERROR(has_snapshot ? skip_to_snapshot(reader) : check_header(reader, last));
  if (result_.rest == Rest::none) {
    if (!has_snapshot) result_.files.push_back({first, FrameIndex(stride_), reader.offset()});
    result_.files.back().compressed_bytes = file.compressed_bytes;
    RETURN_IF_ERROR(read_frames(reader, index));
  }
  if (result_.rest == Rest::damaged && !file.bad_sector().empty()) {
    result_.unreadable = true;
    result_.text += "; " + file.bad_sector();
  }
  done_before_ += sizes_[index];
  return {};
}

Result<void> BlockRecovery::survey_to_snapshot(Height first) {
  const SurveyPlan plan{.cluster = place_.cluster,
                        .heights = {first, snapshot_},
                        .hash = hash_,
                        .is_closed = firsts_.size() > 1 && firsts_[1] == snapshot_.next(),
                        .stride = stride_};
  ASSIGN_OR_RETURN(file, survey_block_file(disk_, path_of(first), plan));
  result_.files.push_back(std::move(file));
  return {};
}

// Moves to the first frame above the snapshot, or to the end of the file.
Result<void> BlockRecovery::skip_to_snapshot(FrameReader& reader) {
  const BlockFile& file = result_.files.back();
  if (file.run_from(snapshot_).empty()) {
    const Height through = snapshot_.plus(reader.end() / kFrameBytesMin + 1);
    RETURN_IF_ERROR(reader.skip_to_header(file.end, snapshot_, through));
  } else {
    reader.seek(file.end);
  }
  return {};
}

Result<void> BlockRecovery::check_header(FrameReader& reader, bool last) {
  const Height first = result_.rest_file;
  const std::string path = path_of(first);
  const auto header = reader.read_header();
  if (!header) {
    if (header.error().code == ErrorCode::io) return header.error();
    if (header.error().code == ErrorCode::configuration) {
      return Error{ErrorCode::configuration, path + ": " + header.error().message};
    }
    bool torn = last && first > known_durable_;
    if (torn && reader.end() >= kBlockFileHeaderBytes) {
      ASSIGN_OR_RETURN(unwritten, reader.has_unwritten_sector(std::min<std::uint64_t>(
                                      reader.end(), kBlockFileHeaderBytes)));
      torn = unwritten;
    }
    stop(torn ? Rest::torn : Rest::damaged, path, 0, header.error().message);
    return {};
  }
  if (header->cluster != place_.cluster) {
    stop(Rest::damaged, path, 0, "the file belongs to another cluster");
  } else if (header->first != first) {
    stop(Rest::damaged, path, 0,
         "the file's header names height " + std::to_string(header->first.value()));
  } else if (header->previous != hash_) {
    stop(Rest::damaged, path, 0,
         "the file continues from block hash " + header->previous.hex() +
             ", but the block before has " + hash_.hex());
  }
  return {};
}

Result<void> BlockRecovery::read_frames(FrameReader& reader, std::size_t index) {
  const bool last = index + 1 == firsts_.size();
  BlockFile& file = result_.files.back();
  for (;;) {
    const std::uint64_t offset = reader.offset();
    if (!last && result_.height.next() == firsts_[index + 1] && offset < reader.end()) {
      // A repair has begun to replace this file, from its end.
      if (!file.damage)
        file.damage = {.text = path_of(file.first) + " goes on after its last block"};
      file.damage->is_flawed = true;
      return {};
    }
    ASSIGN_OR_RETURN(step, reader.next(result_.height.next()));
    if (step.kind == FrameReader::Step::Kind::end) return {};
    if (step.kind != FrameReader::Step::Kind::frame) return judge(reader, step, last);
    ASSIGN_OR_RETURN(refused, take_block(step.block));
    if (!refused.empty()) {
      result_.rest_offset = offset;
      stop(Rest::damaged, path_of(file.first), offset, refused);
      return {};
    }
    file.frames.add_as(result_.height.next().value() - file.first.value(), offset);
    file.end = reader.offset();
    result_.height = result_.height.next();
    report_progress(reader.offset());
  }
}

// Returns what is wrong with the block; empty if nothing is.
Result<std::string> BlockRecovery::take_block(std::string_view data) {
  // Copy it, because the state machine may keep slices of it.
  const auto block = ledger::decode_block(SharedBytes::copy_of(data));
  if (!block) return block.error().message;
  if (block->header.height != result_.height.next()) {
    return "the block's own height is " + std::to_string(block->header.height.value());
  }
  if (block->header.previous != hash_) {
    return "the block links to " + block->header.previous.hex() + ", but the block before has " +
           hash_.hex();
  }
  if (consume_) {
    const auto consumed = consume_(*block);
    if (!consumed) return consumed.error().message;
  }
  hash_ = block->hash;
  return std::string();
}

Result<void> BlockRecovery::judge(FrameReader& reader, const FrameReader::Step& step, bool last) {
  result_.rest_offset = reader.offset();
  bool torn = last && result_.height.next() > known_durable_;
  if (torn && step.kind == FrameReader::Step::Kind::damaged) {
    ASSIGN_OR_RETURN(unwritten, reader.has_unwritten_sector(step.frame_end));
    torn = unwritten;
  }
  stop(torn ? Rest::torn : Rest::damaged, path_of(result_.rest_file), reader.offset(), step.text);
  return {};
}

// After damage, finds the highest block that existed before.
void BlockRecovery::find_known_through() {
  const Height bound = std::max(result_.height, known_durable_).plus(total_ / kFrameBytesMin + 1);
  Height above = result_.height;
  for (std::size_t i = 0; i < firsts_.size(); ++i) {
    if (firsts_[i] < result_.rest_file) continue;
    if (firsts_[i] > above && firsts_[i] <= bound) above = Height(firsts_[i].value() - 1);
    const auto file = salvage_block_file(disk_, path_of(firsts_[i]));
    if (!file) continue;
    FrameReader reader(*file->file, path_of(firsts_[i]), sizes_[i]);
    std::uint64_t from = firsts_[i] == result_.rest_file ? result_.rest_offset : 0;
    for (;;) {
      const auto found = reader.skip_to_header(from, above, bound);
      if (!found || !*found) break;
      above = **found;
      from = reader.offset() + kFrameHeaderBytes;
    }
  }
  // The damaged block existed, too.
  result_.known_through = std::max({result_.known_through, above, result_.height.next()});
}

}  // namespace

Result<RecoveredBlocks> recover_blocks(Disk& disk, const BlockPlace& place, Height known_durable,
                                       const BlockConsumer& consume, const Progress& progress,
                                       std::uint64_t index_stride, const BlockStart& start) {
  return BlockRecovery(disk, place, known_durable, consume, progress, index_stride).run(start);
}

}  // namespace paxledger::storage
