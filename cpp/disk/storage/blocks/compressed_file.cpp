#include "disk/storage/blocks/compressed_file.hpp"

#include <zstd.h>

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/disk/atomic_write.hpp"
#include "disk/storage/disk/crc32c.hpp"

namespace paxledger::storage {
namespace {

constexpr std::size_t kEndBytes = sizeof(std::uint64_t);
constexpr std::uint64_t kCompressedPieceBytesMax = std::uint64_t{16} << 20;
constexpr std::uint64_t kSampledPiecesMax = 8;
// For JSON, level 1 takes about half the time of the default 3, and its result is as small.
constexpr int kCompressionLevel = 1;

struct Pieces {
  std::uint64_t plain_bytes = 0;
  std::uint64_t piece_bytes = 0;

  [[nodiscard]] std::uint64_t count() const {
    return (plain_bytes + piece_bytes - 1) / piece_bytes;
  }
  [[nodiscard]] std::uint64_t bytes_of(std::uint64_t index) const {
    return std::min(piece_bytes, plain_bytes - index * piece_bytes);
  }
  [[nodiscard]] std::uint64_t first_at() const {
    return kBlockFileHeaderBytes + count() * kEndBytes;
  }
  [[nodiscard]] std::string header() const {
    std::string bytes;
    append_le(bytes, kBlockFileMagic);
    append_le(bytes, std::uint32_t{kCompressedFileFormatVersion});
    append_le(bytes, plain_bytes);
    append_le(bytes, piece_bytes);
    bytes.resize(kBlockFileHeaderBytes - sizeof(std::uint32_t));
    append_le(bytes, crc32c(bytes));
    return bytes;
  }
};

// Zeros follow the end of the file.
Result<std::string> read_padded(File& file, std::uint64_t offset, std::uint64_t count) {
  std::string bytes(count, '\0');
  RETURN_IF_ERROR(file.read_at(offset, bytes));
  return bytes;
}

Result<void> fill_from(File& file, std::uint64_t offset, std::string& bytes) {
  ASSIGN_OR_RETURN(read, file.read_at(offset, bytes));
  if (read == bytes.size()) return {};
  return Error{ErrorCode::io, "a block file became shorter while it was read"};
}

Result<std::string> read_exactly(File& file, std::uint64_t offset, std::uint64_t count) {
  std::string bytes(count, '\0');
  RETURN_IF_ERROR(fill_from(file, offset, bytes));
  return bytes;
}

void decompress_piece(std::string_view piece, std::string& plain) {
  if (ZSTD_decompress(plain.data(), plain.size(), piece.data(), piece.size()) != plain.size()) {
    plain.assign(plain.size(), '\xff');
  }
}

class CompressedFile final : public ReadOnlyFile {
 public:
  CompressedFile(OpenBlockFile stored, std::string path, Pieces pieces,
                 std::shared_ptr<PieceCache> cache)
      : stored_(std::move(stored)),
        path_(std::move(path)),
        pieces_(pieces),
        cache_(cache ? std::move(cache) : std::make_shared<PieceCache>(1)) {}

  Result<std::size_t> read_at(std::uint64_t offset, std::span<char> into) override {
    std::size_t done = 0;
    while (done < into.size() && offset + done < pieces_.plain_bytes) {
      ASSIGN_OR_RETURN(plain, piece((offset + done) / pieces_.piece_bytes));
      done += plain.copy(&into[done], into.size() - done, (offset + done) % pieces_.piece_bytes);
    }
    return done;
  }
  Result<std::uint64_t> size() override { return pieces_.plain_bytes; }

  void drop_cache() override { stored_.file->drop_cache(); }

 private:
  // Empty if the file has no such piece.
  Result<std::string> stored_piece(std::uint64_t index) const {
    ASSIGN_OR_RETURN(
        ends, read_padded(*stored_.file, kBlockFileHeaderBytes + index * kEndBytes - kEndBytes,
                          2 * kEndBytes));
    const auto from = index == 0 ? pieces_.first_at() : read_le<std::uint64_t>(ends, 0);
    const auto to = read_le<std::uint64_t>(ends, kEndBytes);
    const bool fits = from <= to && to - from <= ZSTD_compressBound(pieces_.piece_bytes) &&
                      (index + 1 < pieces_.count() ? to < stored_.size : to == stored_.size);
    return fits ? read_exactly(*stored_.file, from, to - from) : std::string();
  }

  // Valid until the next call.
  Result<std::string_view> piece(std::uint64_t index) {
    PieceCache::Piece& cached = cache_->place_of(path_, index);
    if (cached.index != index || cached.path != path_) {
      ASSIGN_OR_RETURN(stored, stored_piece(index));
      cached.path = path_;
      cached.index = index;
      cached.bytes.resize(pieces_.bytes_of(index));
      decompress_piece(stored, cached.bytes);
    }
    return std::string_view(cached.bytes);
  }

  OpenBlockFile stored_;
  std::string path_;
  Pieces pieces_;
  std::shared_ptr<PieceCache> cache_;
};

// Compresses pieces of one file. They share the buffers, so no memory is allocated for each.
class PieceCompressor {
 public:
  PieceCompressor(File& source, Pieces pieces) : source_(source), pieces_(pieces) {
    if (!context_) return;
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_checksumFlag, 1);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, kCompressionLevel);
  }

  // The result is valid until the next call.
  Result<std::string_view> compress(std::uint64_t index) {
    if (!context_) return Error{ErrorCode::io, "no memory to compress a block file"};
    plain_.resize(pieces_.bytes_of(index));
    RETURN_IF_ERROR(fill_from(source_, index * pieces_.piece_bytes, plain_));
    compressed_.resize(ZSTD_compressBound(plain_.size()));
    const std::size_t size = ZSTD_compress2(context_.get(), compressed_.data(), compressed_.size(),
                                            plain_.data(), plain_.size());
    if (ZSTD_isError(size) != 0) return Error{ErrorCode::io, ZSTD_getErrorName(size)};
    return std::string_view(compressed_.data(), size);
  }

  // Also decompresses the result, and compares it with the plain bytes.
  Result<std::string_view> compress_and_check(std::uint64_t index) {
    ASSIGN_OR_RETURN(piece, compress(index));
    decompressed_.resize(plain_.size());
    decompress_piece(piece, decompressed_);
    if (decompressed_ == plain_) return piece;
    return Error{ErrorCode::io, "a compressed piece does not give its bytes back"};
  }

 private:
  File& source_;
  Pieces pieces_;
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context_{ZSTD_createCCtx(), ZSTD_freeCCtx};
  std::string plain_;
  std::string compressed_;
  std::string decompressed_;
};

// Chooses one piece of a stretch: 0, 1, 3, 6, 10, ... pieces before its last one. With even gaps,
// a writer that alternates between a picture and a text could have only its pictures sampled.
std::uint64_t sampled_piece(std::uint64_t stretch, std::uint64_t stretches, std::uint64_t pieces) {
  const std::uint64_t last = (stretch + 1) * pieces / stretches - 1;
  const std::uint64_t back = stretch * (stretch + 1) / 2;
  return last - back % (pieces / stretches);
}

Result<OpenBlockFile> as_block_file(std::unique_ptr<File> file, const std::string& path,
                                    std::shared_ptr<PieceCache> cache) {
  ASSIGN_OR_RETURN(size, file->size());
  ASSIGN_OR_RETURN(header, read_padded(*file, 0, kBlockFileHeaderBytes));
  OpenBlockFile stored{std::move(file), size};
  const Pieces pieces{read_le<std::uint64_t>(header, 8), read_le<std::uint64_t>(header, 16)};
  if (header != pieces.header() || pieces.plain_bytes > UINT32_MAX || pieces.piece_bytes == 0 ||
      pieces.piece_bytes > kCompressedPieceBytesMax) {
    return stored;
  }
  return OpenBlockFile{
      std::make_unique<CompressedFile>(std::move(stored), path, pieces, std::move(cache)),
      pieces.plain_bytes, size};
}

}  // namespace

Result<OpenBlockFile> open_block_file(Disk& disk, const std::string& path,
                                      std::shared_ptr<PieceCache> cache) {
  ASSIGN_OR_RETURN(file, disk.open(path, Disk::Access::read));
  return as_block_file(std::move(file), path, std::move(cache));
}

Result<OpenBlockFile> salvage_block_file(Disk& disk, const std::string& path,
                                         std::shared_ptr<PieceCache> cache) {
  ASSIGN_OR_RETURN(file, open_expected(disk, path));
  auto owner = std::make_unique<SalvagedFile>(std::move(file));
  const SalvagedFile* const salvaged = owner.get();
  ASSIGN_OR_RETURN(opened, as_block_file(std::move(owner), path, std::move(cache)));
  opened.salvaged = salvaged;
  return opened;
}

std::optional<Digest> read_previous_hash(Disk& disk, const std::string& path) {
  const auto file = open_block_file(disk, path);
  if (!file) return std::nullopt;
  const auto header = FrameReader(*file->file, path, kBlockFileHeaderBytes).read_header();
  return header ? std::optional(header->previous) : std::nullopt;
}

// The sample consists of whole pieces, because a value that is repeated shrinks only within one.
Result<bool> would_shrink(Disk& disk, const std::string& path, std::uint64_t piece_bytes) {
  ASSIGN_OR_RETURN(source, open_block_file(disk, path));
  const Pieces pieces{source.size, piece_bytes};
  const std::uint64_t count = std::min(pieces.count(), kSampledPiecesMax);
  const std::uint64_t enough = std::min(source.size, count * piece_bytes) / 10;
  PieceCompressor compressor(*source.file, pieces);
  std::uint64_t saved = 0;
  for (std::uint64_t stretch = 0; stretch < count && saved <= enough; ++stretch) {
    const std::uint64_t index = sampled_piece(stretch, count, pieces.count());
    ASSIGN_OR_RETURN(piece, compressor.compress(index));
    saved += pieces.bytes_of(index) - std::min<std::uint64_t>(pieces.bytes_of(index), piece.size());
  }
  return saved > enough;
}

Result<std::uint64_t> compress_block_file(Disk& disk, const std::string& path,
                                          const std::string& target, const Pace& pace,
                                          std::uint64_t piece_bytes) {
  ASSIGN_OR_RETURN(source, open_block_file(disk, path));
  ASSIGN_OR_RETURN(file, disk.open(target, Disk::Access::create));
  const Pieces pieces{source.size, piece_bytes};
  std::string start = pieces.header();
  std::uint64_t end = pieces.first_at();
  PieceCompressor compressor(*source.file, pieces);
  for (std::uint64_t index = 0; index < pieces.count(); ++index) {
    if (pace) RETURN_IF_ERROR(pace());
    ASSIGN_OR_RETURN(piece, compressor.compress_and_check(index));
    RETURN_IF_ERROR(write_steadily(*file, end, piece));
    end += piece.size();
    append_le(start, end);
  }
  RETURN_IF_ERROR(file->write_at(0, start));
  RETURN_IF_ERROR(file->sync());
  return end;
}

Result<void> write_plain_file(Disk& disk, const std::string& target, std::string_view start,
                              File& source, std::uint64_t from, std::uint64_t to) {
  return write_atomically(disk, target + ".new", target, [&](File& file) -> Result<void> {
    if (!start.empty()) RETURN_IF_ERROR(file.write_at(0, start));
    for (std::uint64_t at = from; at < to; at += kCompressedPieceBytes) {
      ASSIGN_OR_RETURN(piece, read_exactly(source, at, std::min(kCompressedPieceBytes, to - at)));
      RETURN_IF_ERROR(write_steadily(file, start.size() + at - from, piece));
    }
    return {};
  });
}

}  // namespace paxledger::storage
