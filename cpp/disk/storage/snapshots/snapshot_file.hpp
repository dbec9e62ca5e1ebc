// The format of snapshot files (docs/spec/chain-format.md).
//
//   snapshot file := <dir>/snapshots/<height, 20 digits>.snapshot
//                    frame* end
//   frame         := magic:u32 format_version:u32 height:u64 offset:u64 length:u32
//                    piece_crc:u32 header_crc:u32 piece:bytes[length]
//   end           := a frame of length 0
//   magic         := "PXLS"
//   offset        := of this frame in the file
//   piece_crc     := CRC32C of the piece
//   header_crc    := CRC32C of the 32 bytes from magic to piece_crc
//
// All integers are little-endian. Storage does not interpret the pieces. A frame can be checked on
// its own, so nodes send frames as they are.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/recovery/block_recovery.hpp"

namespace paxledger::storage {

inline constexpr std::size_t kSnapshotFrameHeaderBytes = 36;
// The same on all nodes, so that a transfer can continue at another peer.
inline constexpr std::size_t kSnapshotPieceBytes = std::size_t{256} << 10;

inline constexpr std::string_view kSnapshotSuffix = ".snapshot";
inline constexpr std::string_view kWritingSuffix = ".writing";    // own, incomplete
inline constexpr std::string_view kPartialSuffix = ".partial";    // of a peer, incomplete
inline constexpr std::string_view kReceivedSuffix = ".received";  // of a peer, not verified yet

struct SnapshotFrame {
  Height height;
  std::uint64_t offset = 0;
  SharedBytes bytes;  // with the header

  static SnapshotFrame of(Height height, std::uint64_t offset, std::string_view piece);
  [[nodiscard]] bool is_intact() const;
  // Precondition: is_intact().
  [[nodiscard]] SharedBytes piece() const { return bytes.slice(kSnapshotFrameHeaderBytes); }
  [[nodiscard]] bool is_last() const { return bytes.size() == kSnapshotFrameHeaderBytes; }
  [[nodiscard]] std::uint64_t end() const { return offset + bytes.size(); }
};

class SnapshotReader {
 public:
  // Errors: io.
  static Result<SnapshotReader> open(Disk& disk, const std::string& path, Height height);

  // Errors: damaged; io; configuration (newer format).
  Result<SnapshotFrame> frame_at(std::uint64_t offset);
  // Passes all pieces to `take`, which may be empty. Errors: those of frame_at() and `take`.
  Result<void> read_all(const std::function<Result<void>(const SharedBytes& piece)>& take);

 private:
  SnapshotReader() = default;

  std::unique_ptr<File> file_;
  Height height_;
  std::uint64_t size_ = 0;
};

// Builds the state from all pieces, checks it, and returns the head of its chain. Errors: those of
// read_all(); damaged.
using SnapshotLoader = std::function<Result<ChainHead>(SnapshotReader&)>;

// Errors: those of SnapshotReader and `load`; damaged if the state has another height.
Result<ChainHead> load_snapshot(Disk& disk, const std::string& path, Height height,
                                const SnapshotLoader& load);
// Checks the frames only. Errors: those of SnapshotReader.
Result<void> check_snapshot(Disk& disk, const std::string& path, Height height);

}  // namespace paxledger::storage
