#include "disk/storage/recovery/verify.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/try.hpp"
#include "core/ledger/block.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/log/log.hpp"
#include "disk/storage/log/log_scan.hpp"

namespace paxledger::storage {

namespace {

class Verifier {
 public:
  // If `known_durable` is set, a torn tail above that height is harmless.
  Verifier(Disk& disk, const BlockPlace& place, const Progress& progress,
           std::optional<Height> known_durable, bool keeps_hashes, BlockConsumer inspect = {})
      : disk_(disk),
        place_(place),
        progress_(progress),
        known_durable_(known_durable),
        keeps_hashes_(keeps_hashes),
        inspect_(std::move(inspect)) {}

  Result<VerifyReport> run(const BlockStore::Extent& extent,
                           std::uint64_t progress_step = kProgressStep) {
    progress_step_ = progress_step;
    total_ = extent.bytes;
    next_ = report_.first = extent.first;
    previous_ = extent.first == Height(1) ? ledger::genesis(place_.cluster) : extent.previous;
    report_.height = Height(extent.first.value() - 1);
    report_.hash = previous_.value_or(Digest());
    for (std::size_t i = 0; i < extent.files.size(); ++i) {
      RETURN_IF_ERROR(check_file(extent.files[i], i + 1 == extent.files.size()));
    }
    const Height wanted = std::max(extent.height, known_durable_.value_or(Height(0)));
    if (next_ <= wanted) {
      problem(path_, 0,
              "the blocks " + std::to_string(next_.value()) + " to " +
                  std::to_string(wanted.value()) + " are missing");
    }
    if (progress_) progress_(total_, total_);
    return std::move(report_);
  }

 private:
  void problem(const std::string& file, std::uint64_t offset, std::string text) {
    previous_.reset();
    if (report_.problems.size() >= kProblemsMax) return;
    if (report_.problems.size() + 1 == kProblemsMax) text += "; there are more problems";
    report_.problems.push_back({file, offset, next_, std::move(text)});
  }

  Result<void> check_file(const BlockStore::Extent::FileExtent& extent, bool last) {
    path_ = place_.directory + "/" + block_file_name(extent.first);
    ++report_.files;
    report_.bytes += extent.bytes;
    const auto file = salvage_block_file(disk_, path_);
    if (!file) {
      if (!is_damage(file.error())) return file.error();
      const bool is_missing = file.error().code == ErrorCode::damaged;
      problem(path_, 0, is_missing ? "the file is missing" : file.error().message);
      return {};
    }
    // Read the drive and not the cache, and leave the cache to others.
    file->file->drop_cache();
    const std::size_t problems_before = report_.problems.size();
    if (file->size < extent.bytes) problem(path_, file->size, "the file was cut short");
    FrameReader reader(*file->file, path_, std::min(file->size, extent.bytes));
    ASSIGN_OR_RETURN(headed, check_header(reader, extent.first, last));
    auto checked = headed ? check_frames(reader, last) : Result<void>();
    file->file->drop_cache();
    if (!file->bad_sector().empty() && report_.problems.size() > problems_before) {
      report_.problems[problems_before].text += "; " + file->bad_sector();
    }
    done_before_ += extent.bytes;
    return checked;
  }

  // Whether the frames after the header can be read.
  Result<bool> check_header(FrameReader& reader, Height first, bool last) {
    const auto header = reader.read_header();
    if (!header && header.error().code != ErrorCode::damaged) return header.error();
    if (first > next_) {
      problem(path_, 0,
              "the blocks " + std::to_string(next_.value()) + " to " +
                  std::to_string(first.value() - 1) + " before this file are missing");
    } else if (first < next_) {
      problem(path_, 0, "the file repeats heights of the file before it");
    }
    next_ = first;
    if (!header) {
      if (last && may_be_torn() && reader.end() < kBlockFileHeaderBytes) {
        report_.notes.push_back(path_ + ": a torn tail, " + header.error().message);
        return false;
      }
      problem(path_, 0, header.error().message);
      return skip(reader, 0, Height(first.value() - 1));
    }
    if (header->cluster != place_.cluster) {
      problem(path_, 0, "the file belongs to another cluster");
    } else if (header->first != first) {
      problem(path_, 0, "the file's header names height " + std::to_string(header->first.value()));
    } else if (previous_ && header->previous != *previous_) {
      problem(path_, 0,
              "the file continues from block hash " + header->previous.hex() +
                  ", but the block before has " + previous_->hex());
    } else if (first == report_.first) {
      previous_ = header->previous;
    }
    return true;
  }

  [[nodiscard]] bool may_be_torn() const { return known_durable_ && next_ > *known_durable_; }

  Result<void> check_frames(FrameReader& reader, bool last) {
    for (;;) {
      const std::uint64_t offset = reader.offset();
      ASSIGN_OR_RETURN(step, reader.next(next_));
      if (step.kind == FrameReader::Step::Kind::end) return {};
      if (step.kind == FrameReader::Step::Kind::frame) {
        check_block(step.block, offset);
        next_ = next_.next();
        report_progress(reader.offset());
        continue;
      }
      if (last && may_be_torn()) {
        ASSIGN_OR_RETURN(torn, is_torn(reader, step));
        if (torn) {
          report_.notes.push_back(path_ + " at offset " + std::to_string(offset) + ", height " +
                                  std::to_string(next_.value()) + ": a torn tail, " + step.text);
          return {};
        }
      }
      problem(path_, offset, step.text);
      // If the frame header is intact, it tells where the next frame starts.
      const bool framed =
          step.kind == FrameReader::Step::Kind::damaged && step.frame_end < reader.end();
      ASSIGN_OR_RETURN(found, skip(reader, framed ? step.frame_end : offset + 1, next_));
      if (!found) {
        next_ = next_.next();
        return {};
      }
    }
  }

  static Result<bool> is_torn(FrameReader& reader, const FrameReader::Step& step) {
    if (step.kind == FrameReader::Step::Kind::cut_short) return true;
    return reader.has_unwritten_sector(step.frame_end);
  }

  // Moves to the next frame header after damage.
  Result<bool> skip(FrameReader& reader, std::uint64_t from, Height above) {
    const Height through = above.plus((reader.end() - from) / kFrameBytesMin + 1);
    ASSIGN_OR_RETURN(found, reader.skip_to_header(from, above, through));
    if (found) next_ = *found;
    return found.has_value();
  }

  void check_block(std::string_view data, std::uint64_t offset) {
    const auto block = ledger::decode_block(SharedBytes::copy_of(data));
    if (!block) {
      problem(path_, offset, block.error().message);
      return;
    }
    const auto& header = block->header;
    if (header.height != next_) {
      problem(path_, offset, "the block's own height is " + std::to_string(header.height.value()));
      return;
    }
    if (previous_ && header.previous != *previous_) {
      problem(path_, offset,
              "the block links to " + header.previous.hex() + ", but the block before has " +
                  previous_->hex());
    } else {
      ++report_.blocks;
      report_.height = header.height;
      report_.hash = block->hash;
      if (keeps_hashes_) report_.hashes.push_back(block->hash);
      const auto inspected = inspect_ ? inspect_(*block) : Result<void>();
      if (!inspected) problem(path_, offset, inspected.error().message);
    }
    previous_ = block->hash;
  }

  void report_progress(std::uint64_t done_in_file) {
    const std::uint64_t done = done_before_ + done_in_file;
    if (!progress_ || done - reported_ < progress_step_) return;
    reported_ = done;
    progress_(done, total_);
  }

  Disk& disk_;
  const BlockPlace& place_;
  const Progress& progress_;
  std::optional<Height> known_durable_;
  bool keeps_hashes_;
  BlockConsumer inspect_;
  VerifyReport report_;
  Height next_;
  std::optional<Digest> previous_;  // unknown after a problem
  std::string path_;
  std::uint64_t progress_step_ = kProgressStep;
  std::uint64_t total_ = 0;
  std::uint64_t done_before_ = 0;
  std::uint64_t reported_ = 0;
};

Result<BlockStore::Extent> extent_on_disk(Disk& disk, const std::string& directory) {
  BlockStore::Extent extent;
  ASSIGN_OR_RETURN(firsts, list_block_files(disk, directory));
  ASSIGN_OR_RETURN(start, read_first_block(disk, directory));
  extent.first = start;
  for (const Height first : firsts) {
    if (first < extent.first) continue;
    ASSIGN_OR_RETURN(file, salvage_block_file(disk, directory + "/" + block_file_name(first)));
    extent.files.push_back({first, file.size});
    extent.bytes += file.size;
  }
  return extent;
}

// Adds the problems of the snapshots to a report about the blocks.
class SnapshotVerifier {
 public:
  SnapshotVerifier(Disk& disk, std::string directory, const SnapshotLoader& load)
      : disk_(disk), directory_(std::move(directory)), load_(load) {}

  // Adds to `extent` what the snapshots tell about the blocks.
  Result<void> read(BlockStore::Extent& extent) {
    ASSIGN_OR_RETURN(there, disk_.exists(directory_));
    if (!there) return {};
    for (const std::string_view suffix : {kSnapshotSuffix, kReceivedSuffix}) {
      ASSIGN_OR_RETURN(heights, list_heights(disk_, directory_, suffix));
      for (const Height height : heights) {
        if (height.next() < extent.first) continue;
        const std::string path = directory_ + "/" + height_name(height, suffix);
        has_any_ = true;
        if (suffix == kSnapshotSuffix) extent.height = height;
        const auto checked = read_one(path, height, extent);
        if (checked) continue;
        if (!is_damage(checked.error())) return checked.error();
        problems_.push_back({path, 0, Height(0), checked.error().message});
      }
    }
    return {};
  }

  void add_to(VerifyReport& report) {
    for (const auto& [path, head] : heads_) {
      if (!report.intact() || head.height < report.first || head.height > report.height) continue;
      if (report.hashes[head.height.value() - report.first.value()] == head.hash) continue;
      problems_.push_back({path, 0, head.height, "the snapshot was made after another block"});
    }
    if (!has_any_ && report.first > Height(1)) {
      problems_.push_back(
          {directory_, 0, Height(0), "blocks are pruned, but there is no snapshot"});
    }
    report.problems.insert(report.problems.end(), problems_.begin(), problems_.end());
  }

 private:
  Result<void> read_one(const std::string& path, Height height, BlockStore::Extent& extent) {
    if (!load_) return check_snapshot(disk_, path, height);
    ASSIGN_OR_RETURN(head, load_snapshot(disk_, path, height, load_));
    if (height.next() == extent.first) extent.previous = head.hash;
    heads_.emplace_back(path, head);
    return {};
  }

  Disk& disk_;
  std::string directory_;
  const SnapshotLoader& load_;
  bool has_any_ = false;
  std::vector<std::pair<std::string, ChainHead>> heads_;
  std::vector<Problem> problems_;
};

// Verifies a directory whose first log segment may not exist yet. A node that lost its disk may
// still have earlier blocks.
Result<VerifyReport> verify_unused(Disk& disk, const BlockPlace& place, const Progress& progress,
                                   const std::string& root) {
  ASSIGN_OR_RETURN(there, disk.exists(place.directory));
  BlockStore::Extent extent;
  if (there) {
    ASSIGN_OR_RETURN(found, extent_on_disk(disk, place.directory));
    extent = std::move(found);
  }
  auto report = Verifier(disk, place, progress, Height(0), true).run(extent);
  if (report) report->notes.push_back(root + " was created but never used");
  return report;
}

}  // namespace

Result<VerifyReport> verify_blocks(Disk& disk, const BlockPlace& place,
                                   const BlockStore::Extent& extent, const Progress& progress,
                                   const BlockConsumer& inspect) {
  // The scrub pauses in `progress`, so a step is as long as it keeps the processor.
  constexpr std::uint64_t kStepBytes = std::uint64_t{256} << 10;
  return Verifier(disk, place, progress, std::nullopt, false, inspect).run(extent, kStepBytes);
}

Result<VerifyReport> verify_directory(Disk& disk, const std::string& root, const Progress& progress,
                                      const SnapshotLoader& load, const BlockConsumer& inspect) {
  auto directory = DataDirectory::inspect(disk, root);
  if (!directory) {
    if (directory.error().code != ErrorCode::damaged) return directory.error();
    // Without an identity the owner of blocks and log is unknown.
    VerifyReport report;
    report.problems.push_back({root + "/identity", 0, Height(0), directory.error().message});
    return report;
  }
  const DirectoryPaths& paths = directory->paths();
  const Identity& identity = directory->identity();
  const BlockPlace place{paths.blocks(), paths.quarantine(), identity.cluster};
  if (identity.state != Identity::State::ready) {
    return verify_unused(disk, place, progress, root);
  }
  ASSIGN_OR_RETURN(
      scan, scan_log(disk, {paths.log(), paths.quarantine(), identity.cluster, identity.node}));
  ASSIGN_OR_RETURN(extent, extent_on_disk(disk, paths.blocks()));
  SnapshotVerifier snapshots(disk, paths.snapshots(), load);
  RETURN_IF_ERROR(snapshots.read(extent));
  ASSIGN_OR_RETURN(
      report,
      Verifier(disk, place, progress, scan.report.blocks_through, true, inspect).run(extent));
  snapshots.add_to(report);
  for (const LogDamage& damage : scan.damages) {
    report.problems.push_back({damage.file, damage.offset, Height(0), damage.text});
  }
  for (const Notice& notice : scan.report.notices) report.notes.push_back(notice.text);
  return report;
}

}  // namespace paxledger::storage
