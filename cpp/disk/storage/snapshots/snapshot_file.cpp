#include "disk/storage/snapshots/snapshot_file.hpp"

#include <utility>

#include "base/try.hpp"
#include "disk/storage/disk/crc32c.hpp"

namespace paxledger::storage {
namespace {

constexpr std::uint32_t kSnapshotMagic = 0x534C5850;  // "PXLS"
constexpr std::uint32_t kSnapshotFormatVersion = 1;
constexpr std::size_t kSnapshotVersionAt = 4;
constexpr std::size_t kPieceLengthAt = 24;
constexpr std::size_t kSnapshotCrcAt = 32;

std::string snapshot_frame_header(Height height, std::uint64_t offset, std::string_view piece) {
  std::string header;
  append_le(header, kSnapshotMagic);
  append_le(header, kSnapshotFormatVersion);
  append_le(header, height.value());
  append_le(header, offset);
  append_le(header, static_cast<std::uint32_t>(piece.size()));
  append_le(header, crc32c(piece));
  append_le(header, crc32c(header));
  return header;
}

}  // namespace

SnapshotFrame SnapshotFrame::of(Height height, std::uint64_t offset, std::string_view piece) {
  std::string frame = snapshot_frame_header(height, offset, piece);
  frame += piece;
  return {height, offset, SharedBytes(std::move(frame))};
}

bool SnapshotFrame::is_intact() const {
  if (bytes.size() < kSnapshotFrameHeaderBytes) return false;
  const std::string_view piece = bytes.view().substr(kSnapshotFrameHeaderBytes);
  return bytes.view().starts_with(snapshot_frame_header(height, offset, piece));
}

Result<SnapshotReader> SnapshotReader::open(Disk& disk, const std::string& path, Height height) {
  ASSIGN_OR_RETURN(file, disk.open(path, Disk::Access::read));
  ASSIGN_OR_RETURN(size, file->size());
  SnapshotReader reader;
  reader.file_ = std::move(file);
  reader.height_ = height;
  reader.size_ = size;
  return reader;
}

Result<SnapshotFrame> SnapshotReader::frame_at(std::uint64_t offset) {
  const auto damage = [offset](const std::string& what) {
    return Error{ErrorCode::damaged, "the frame at offset " + std::to_string(offset) + " " + what};
  };
  if (offset > size_ || size_ - offset < kSnapshotFrameHeaderBytes) return damage("is cut short");
  std::string data(kSnapshotFrameHeaderBytes, '\0');
  RETURN_IF_ERROR(file_->read_at(offset, data));
  if (read_le<std::uint32_t>(data, kSnapshotCrcAt) !=
      crc32c(std::string_view(data).substr(0, kSnapshotCrcAt))) {
    return damage("has a damaged header");
  }
  const auto version = read_le<std::uint32_t>(data, kSnapshotVersionAt);
  if (version > kSnapshotFormatVersion) {
    return Error{ErrorCode::configuration,
                 "snapshot format " + std::to_string(version) + " is newer than this program"};
  }
  const std::uint64_t bytes = data.size() + read_le<std::uint32_t>(data, kPieceLengthAt);
  if (size_ - offset < bytes) return damage("is cut short");
  data.resize(bytes);
  RETURN_IF_ERROR(file_->read_at(offset, data));
  SnapshotFrame frame{height_, offset, SharedBytes(std::move(data))};
  if (!frame.is_intact()) return damage("is not what was written");
  if (frame.is_last() && frame.end() != size_) return damage("is not at the end of the file");
  return frame;
}

Result<void> SnapshotReader::read_all(
    const std::function<Result<void>(const SharedBytes& piece)>& take) {
  for (std::uint64_t offset = 0;;) {
    ASSIGN_OR_RETURN(frame, frame_at(offset));
    if (frame.is_last()) return {};
    offset = frame.end();
    if (!take) continue;
    RETURN_IF_ERROR(take(frame.piece()));
  }
}

Result<ChainHead> load_snapshot(Disk& disk, const std::string& path, Height height,
                                const SnapshotLoader& load) {
  ASSIGN_OR_RETURN(reader, SnapshotReader::open(disk, path, height));
  auto head = load(reader);
  if (!head || head->height == height) return head;
  return Error{ErrorCode::damaged,
               "it holds the state at height " + std::to_string(head->height.value())};
}

Result<void> check_snapshot(Disk& disk, const std::string& path, Height height) {
  ASSIGN_OR_RETURN(reader, SnapshotReader::open(disk, path, height));
  return reader.read_all({});
}

}  // namespace paxledger::storage
