// Closed block files, compressed in pieces that can be read alone (docs/spec/chain-format.md).
// Such a file keeps its name. Its readers see the plain bytes, and all offsets count those.
//
//   file   := header end:u64[pieces] piece*
//   header := "PXLK" 2:u16 0:u16 plain_bytes:u64 piece_bytes:u64 zeros[32] crc:u32
//   end    := where the piece ends in this file
//   piece  := a Zstandard frame with a checksum, of the next piece_bytes of the plain file
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/digest.hpp"
#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/disk/large_files.hpp"
#include "disk/storage/disk/salvaged_file.hpp"

namespace paxledger::storage {

inline constexpr std::uint16_t kCompressedFileFormatVersion = 2;
inline constexpr std::uint64_t kCompressedPieceBytes = std::uint64_t{256} << 10;

// Pieces that were read lately, of one file or of several. Not thread-safe.
class PieceCache {
 public:
  explicit PieceCache(std::size_t pieces) : pieces_(pieces) {}

  struct Piece {
    std::string path;
    std::uint64_t index = 0;
    std::string bytes;
  };
  // The place of this piece, which another one may hold.
  [[nodiscard]] Piece& place_of(const std::string& path, std::uint64_t index) {
    return pieces_[(std::hash<std::string>()(path) + index) % pieces_.size()];
  }
  void clear() { pieces_ = std::vector<Piece>(pieces_.size()); }

 private:
  std::vector<Piece> pieces_;
};

struct OpenBlockFile {
  std::unique_ptr<File> file;              // to read
  std::uint64_t size = 0;                  // of the plain bytes
  std::uint64_t compressed_bytes = 0;      // 0: the file is plain
  const SalvagedFile* salvaged = nullptr;  // belongs to `file`

  [[nodiscard]] std::string bad_sector() const { return salvaged ? salvaged->bad_sector() : ""; }
};

// Opens a plain or a compressed file. A damaged piece reads as bytes of 255, so the checksums of
// its frames fail, and it never passes for a torn write. Errors: io.
[[nodiscard]] Result<OpenBlockFile> open_block_file(Disk& disk, const std::string& path,
                                                    std::shared_ptr<PieceCache> cache = nullptr);

// The same through a SalvagedFile. Errors: io; damaged, if the file is missing.
[[nodiscard]] Result<OpenBlockFile> salvage_block_file(Disk& disk, const std::string& path,
                                                       std::shared_ptr<PieceCache> cache = nullptr);

// Returns the hash in the header of a block file, if that can be read.
[[nodiscard]] std::optional<Digest> read_previous_hash(Disk& disk, const std::string& path);

// Tells whether compression would save a tenth of a plain file. It judges by at most eight pieces,
// one from each eighth of the file. Errors: io.
[[nodiscard]] Result<bool> would_shrink(Disk& disk, const std::string& path,
                                        std::uint64_t piece_bytes = kCompressedPieceBytes);

// Creates and syncs `target`, and returns its size. Each piece is decompressed and compared before
// it is written. Errors: io, disk_full, those of `pace`; the caller removes `target` then.
[[nodiscard]] Result<std::uint64_t> compress_block_file(
    Disk& disk, const std::string& path, const std::string& target, const Pace& pace = {},
    std::uint64_t piece_bytes = kCompressedPieceBytes);

// Replaces or creates `target`, atomically and durably: `start`, and then the plain bytes of
// `source` from `from` to `to`. Errors: io, disk_full.
[[nodiscard]] Result<void> write_plain_file(Disk& disk, const std::string& target,
                                            std::string_view start, File& source,
                                            std::uint64_t from, std::uint64_t to);

}  // namespace paxledger::storage
