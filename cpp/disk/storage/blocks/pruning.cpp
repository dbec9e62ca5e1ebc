#include "disk/storage/blocks/pruning.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/compressed_file.hpp"
#include "disk/storage/blocks/file_replacement.hpp"
#include "disk/storage/disk/atomic_write.hpp"
#include "disk/storage/disk/height_files.hpp"

namespace paxledger::storage {
namespace {

constexpr std::string_view kFirstSuffix = ".first";
constexpr std::string_view kCutSuffix = ".cut";
constexpr std::size_t kArchivedPieceBytes = std::size_t{256} << 10;

Result<std::string> archived_piece(File& file, std::uint64_t offset, const Pace& pace) {
  if (pace) RETURN_IF_ERROR(pace());
  std::string piece(kArchivedPieceBytes, '\0');
  ASSIGN_OR_RETURN(count, file.read_at(offset, piece));
  piece.resize(count);
  return piece;
}

// Whether `path` exists with other content than `source`.
Result<bool> is_other_file(Disk& disk, const std::string& path, File& source, const Pace& pace) {
  ASSIGN_OR_RETURN(there, disk.exists(path));
  if (!there) return false;
  ASSIGN_OR_RETURN(file, disk.open(path, Disk::Access::read));
  for (std::uint64_t offset = 0;; offset += kArchivedPieceBytes) {
    const auto ours = archived_piece(source, offset, pace);
    const auto theirs = archived_piece(*file, offset, pace);
    if (!ours) return ours.error();
    if (!theirs) return theirs.error();
    if (*ours != *theirs) return true;
    if (ours->size() < kArchivedPieceBytes) return false;
  }
}

// A file that was cut still has the blocks from `next` on, which an archive must not repeat.
Result<void> end_before(Disk& disk, const std::string& path, Height first, Height next) {
  ASSIGN_OR_RETURN(file, salvage_block_file(disk, path));
  FrameReader reader(*file.file, path, file.size);
  if (const auto header = reader.read_header(); !header) {
    return header.error().code == ErrorCode::io ? header.error() : Result<void>();
  }
  std::uint64_t end = 0;
  for (Height height = first; height <= next; height = height.next()) {
    end = reader.offset();
    ASSIGN_OR_RETURN(skipped, reader.skip(height));
    if (!skipped) return {};
  }
  return write_plain_file(disk, path, {}, *file.file, 0, end);
}

// Copies, because the archive may be on another file system.
Result<void> archive_file(Disk& disk, const std::string& path, const Archive& archive, Height first,
                          const Pace& pace) {
  Disk& archive_disk = archive.disk == nullptr ? disk : *archive.disk;
  RETURN_IF_ERROR(archive_disk.make_directories(archive.directory));
  RETURN_IF_ERROR(archive_disk.sync_directory(parent_of(archive.directory)));
  // A bad sector must not stop pruning for good. The archive gets what can be read.
  ASSIGN_OR_RETURN(stored, disk.open(path, Disk::Access::read));
  SalvagedFile source(std::move(stored));
  const std::string wanted = archive.directory + "/" + block_file_name(first);
  std::string target = wanted;
  for (int number = 1;; ++number) {
    ASSIGN_OR_RETURN(is_taken, is_other_file(archive_disk, target, source, pace));
    if (!is_taken) break;
    target = wanted + "." + std::to_string(number);
  }
  const std::string temporary = archive.directory + "/copy.new";
  return write_atomically(archive_disk, temporary, target, [&](File& copy) -> Result<void> {
    for (std::uint64_t offset = 0;; offset += kArchivedPieceBytes) {
      ASSIGN_OR_RETURN(piece, archived_piece(source, offset, pace));
      auto written = write_steadily(copy, offset, piece);
      if (!written || piece.size() < kArchivedPieceBytes) return written;
    }
  });
}

// Finishes replace_block_file() if the old file has left, and else takes it back.
Result<void> settle_repair(Disk& disk, const std::string& directory, Height first) {
  const std::string ready = directory + "/" + height_name(first, kRepairedSuffix);
  const std::string path = directory + "/" + block_file_name(first);
  ASSIGN_OR_RETURN(has_old_file, disk.exists(path));
  RETURN_IF_ERROR(has_old_file ? disk.remove(ready) : disk.rename(ready, path));
  return disk.sync_directory(directory);
}

}  // namespace

Result<Height> read_first_block(Disk& disk, const std::string& directory) {
  ASSIGN_OR_RETURN(heights, list_heights(disk, directory, kFirstSuffix));
  return heights.empty() ? Height(1) : std::max(Height(1), heights.back());
}

Result<void> write_first_block(Disk& disk, const std::string& directory, Height first) {
  if (first == Height(1)) return remove_heights(disk, directory, kFirstSuffix);
  ASSIGN_OR_RETURN(before, read_first_block(disk, directory));
  const auto path_of = [&](Height at) { return directory + "/" + height_name(at, kFirstSuffix); };
  if (before == Height(1)) {
    RETURN_IF_ERROR(disk.open(path_of(first), Disk::Access::create));
  } else if (before != first) {
    RETURN_IF_ERROR(disk.rename(path_of(before), path_of(first)));
  }
  return disk.sync_directory(directory);
}

std::string cut_path(const std::string& directory, Height first) {
  return directory + "/" + height_name(first, kCutSuffix);
}

Result<void> finish_cut(Disk& disk, const std::string& directory, Height first) {
  RETURN_IF_ERROR(
      disk.rename(cut_path(directory, first), directory + "/" + block_file_name(first)));
  return disk.sync_directory(directory);
}

Result<void> settle_block_files(Disk& disk, const std::string& directory) {
  ASSIGN_OR_RETURN(names, disk.list(directory));
  const std::string folder = directory + "/";
  for (const std::string& name : names) {
    if (const auto repaired = parse_height_name(name, kRepairedSuffix)) {
      RETURN_IF_ERROR(settle_repair(disk, directory, *repaired));
    }
    const auto cut = parse_height_name(name, kCutSuffix);
    if (!cut && !name.ends_with(".new")) continue;
    // The last process may have ended between recording the first block and its sync.
    RETURN_IF_ERROR(disk.sync_directory(directory));
    ASSIGN_OR_RETURN(first, read_first_block(disk, directory));
    if (cut == first) {
      RETURN_IF_ERROR(finish_cut(disk, directory, first));
    } else {
      RETURN_IF_ERROR(remove_steadily(disk, folder + name, {}));
    }
  }
  return {};
}

Result<void> sweep_blocks(Disk& disk, const std::string& directory, Height first,
                          const Archive& archive, const Pace& pace) {
  if (first == Height(1)) return {};
  ASSIGN_OR_RETURN(files, list_block_files(disk, directory));
  for (const Height file : files) {
    if (file >= first) break;
    const std::string path = directory + "/" + block_file_name(file);
    if (pace) RETURN_IF_ERROR(pace());
    if (!archive.empty()) {
      const auto next = std::ranges::upper_bound(files, file);
      if (next != files.end()) RETURN_IF_ERROR(end_before(disk, path, file, *next));
      RETURN_IF_ERROR(archive_file(disk, path, archive, file, pace));
    }
    RETURN_IF_ERROR(remove_steadily(disk, path, pace));
  }
  return {};
}

}  // namespace paxledger::storage
