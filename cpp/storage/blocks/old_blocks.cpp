#include "storage/blocks/old_blocks.hpp"

#include <utility>

#include "storage/blocks/block_file.hpp"
#include "storage/recovery/verify.hpp"

namespace paxledger::storage {
namespace {

Error damage_at(std::uint64_t offset, Height height, const std::string& text) {
  return {ErrorCode::damaged, "at offset " + std::to_string(offset) + ", height " +
                                  std::to_string(height.value()) + ": " + text};
}

// Goes from the snapshot back to the first block, file by file.
class OldBlockCheck {
 public:
  OldBlockCheck(Disk& disk, const BlockPlace& place, const ChainHead& snapshot, bool all)
      : disk_(disk), place_(place), end_(snapshot), all_(all) {}

  Result<OldBlocks> run(Height first) {
    auto files = list_block_files(disk_, place_.directory);
    if (!files) return files.error();
    std::erase_if(*files, [&](Height file) { return file < first || file > end_.height; });
    result_.reach_snapshot = first > end_.height;
    result_.intact_from = end_.height.next();
    for (auto file = files->rbegin(); file != files->rend(); ++file) {
      const bool is_newest = file == files->rbegin();
      const auto checked = is_newest || all_ ? check_file(*file, is_newest) : Result<void>();
      if (!checked) {
        result_.damage = path_of(*file) + " " + checked.error().message;
        result_.damaged_file = *file;
        if (checked.error().code != ErrorCode::configuration) return result_;
        return Error{ErrorCode::configuration, result_.damage};
      }
      result_.intact_from = *file;
    }
    if (result_.intact_from != first) {
      result_.damage = "the blocks " + std::to_string(first.value()) + " to " +
                       std::to_string(result_.intact_from.value() - 1) + " are missing from " +
                       place_.directory;
    }
    return result_;
  }

 private:
  [[nodiscard]] std::string path_of(Height first) const {
    return place_.directory + "/" + block_file_name(first);
  }

  Result<void> check_file(Height first, bool is_newest) {
    const auto file = open_block_file(disk_, path_of(first));
    if (!file) return file.error();
    FrameReader reader(*file->file, path_of(first), file->size);
    const auto header = reader.read_header();
    if (!header)
      return Error{header.error().code, damage_at(0, first, header.error().message).message};
    if (header->cluster != place_.cluster || header->first != first) {
      return damage_at(0, first, "the file's header names another cluster or height");
    }
    auto checked = is_newest ? follow_frames(reader, first) : Result<void>();
    if (checked && all_) checked = verify_file(first, is_newest ? reader.offset() : file->size);
    end_ = {Height(first.value() - 1), header->previous};
    return checked;
  }

  Result<void> follow_frames(FrameReader& reader, Height first) {
    Result<void> intact;
    for (Height height = first; height <= end_.height; height = height.next()) {
      const std::uint64_t offset = reader.offset();
      const auto step = reader.next(height);
      if (!step) return step.error();
      if (step->kind != FrameReader::Step::Kind::frame) {
        intact =
            damage_at(offset, height, step->text.empty() ? "the block is missing" : step->text);
        const auto skipped = reader.skip(height);
        if (!skipped || !*skipped) return intact;
      } else if (height == end_.height) {
        const auto block = ledger::decode_block(SharedBytes::copy_of(step->block));
        if (!block || block->hash != end_.hash)
          return damage_at(offset, height, "the snapshot was made after another block");
      }
    }
    result_.reach_snapshot = true;
    return intact;
  }

  Result<void> verify_file(Height first, std::uint64_t bytes) {
    const auto report = verify_blocks(
        disk_, place_, {.files = {{first, bytes}}, .height = end_.height, .first = first}, {});
    if (!report) return report.error();
    if (!report->intact()) {
      const Problem& problem = report->problems.front();
      return damage_at(problem.offset, problem.height, problem.text);
    }
    if (report->hash == end_.hash) return {};
    return damage_at(bytes, report->height, "the next file continues from another block");
  }

  Disk& disk_;
  const BlockPlace& place_;
  ChainHead end_;  // of the file that is checked next
  bool all_;
  OldBlocks result_;
};

}  // namespace

Result<OldBlocks> check_old_blocks(Disk& disk, const BlockPlace& place, Height first,
                                   const ChainHead& snapshot, bool all) {
  return OldBlockCheck(disk, place, snapshot, all).run(first);
}

}  // namespace paxledger::storage
