#include "operations/backup/files/zipped_snapshot.hpp"

#include <isa-l/crc.h>
#include <isa-l/igzip_lib.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <functional>
#include <memory>
#include <system_error>

#include "base/bytes.hpp"
#include "base/os/scratch_file.hpp"
#include "base/try.hpp"
#include "operations/backup/concat.hpp"

namespace paxledger::backup {
namespace {

constexpr std::size_t kUnzipPieceBytes = std::size_t{1} << 20;

struct ZipEntry {
  bool is_deflated = false;
  std::uint32_t checksum = 0;
  std::uint64_t bytes = 0;    // when it is unpacked
  std::uint64_t data_at = 0;  // in the archive
};

using PieceSink = std::function<Result<void>(std::string_view)>;

Error invalid_zip(const os::InputFile& archive, std::string_view why) {
  return {ErrorCode::unverified, concat(archive.name(), " is a zip archive ", why)};
}

// A size of 4 GiB or more is the first number of the extra field with the id 1.
std::uint64_t large_size_in(std::string_view extra) {
  while (extra.size() >= 12 && read_le<std::uint16_t>(extra, 0) != 1) {
    extra.remove_prefix(std::min<std::size_t>(extra.size(), 4 + read_le<std::uint16_t>(extra, 2)));
  }
  return extra.size() >= 12 ? read_le<std::uint64_t>(extra, 4) : UINT32_MAX;
}

Result<ZipEntry> read_only_entry(const os::InputFile& archive) {
  constexpr std::size_t kLocalHeaderBytes = 30;
  constexpr std::size_t kCentralHeaderBytes = 46;
  constexpr std::size_t kEndRecordBytes = 22;
  constexpr std::uint16_t kDeflate = 8;
  const std::size_t tail_bytes = std::min<std::uint64_t>(*archive.size(), kUnzipPieceBytes);
  ASSIGN_OR_RETURN(tail, archive.read_at(*archive.size() - tail_bytes, tail_bytes));
  const std::size_t end = tail.rfind("PK\x05\x06");
  const std::size_t central = tail.rfind("PK\x01\x02", end);
  if (end == std::string::npos || end + kEndRecordBytes > tail.size() ||
      central == std::string::npos || central + kCentralHeaderBytes > end) {
    return invalid_zip(archive, "that is cut off or damaged");
  }
  const std::string_view header = std::string_view(tail).substr(central, end - central);
  const bool is_encrypted = (read_le<std::uint16_t>(header, 8) & 1U) != 0;
  const auto method = read_le<std::uint16_t>(header, 10);
  if (read_le<std::uint16_t>(tail, end + 10) != 1) {
    return invalid_zip(archive, "with several files; unzip it, and name the snapshot");
  }
  if (is_encrypted || (method != 0 && method != kDeflate)) {
    return invalid_zip(archive, "with a password or a rare compression; unzip it first");
  }
  ZipEntry entry{method == kDeflate, read_le<std::uint32_t>(header, 16),
                 read_le<std::uint32_t>(header, 24)};
  const std::size_t extra_at = kCentralHeaderBytes + read_le<std::uint16_t>(header, 28);
  if (entry.bytes == UINT32_MAX && extra_at < header.size()) {
    entry.bytes = large_size_in(header.substr(extra_at));
  }
  ASSIGN_OR_RETURN(local, archive.read_at(0, kLocalHeaderBytes));
  entry.data_at =
      kLocalHeaderBytes + read_le<std::uint16_t>(local, 26) + read_le<std::uint16_t>(local, 28);
  return entry;
}

// The disk may be that of etcd, so half of its free space stays.
Result<void> check_unzip_room(const os::InputFile& archive, std::uint64_t bytes) {
  std::error_code failure;
  const std::uintmax_t available =
      std::filesystem::space(os::temporary_folder(), failure).available;
  if (failure || bytes <= available / 2) return {};
  return Error{ErrorCode::disk_full,
               concat(archive.name(), " unpacks to ", (bytes >> 20) + 1,
                      " MiB, more than half of the free space of ", os::temporary_folder(),
                      "; name another folder with TMPDIR")};
}

// Stops at the size that the entry names, or at the first damage.
Result<void> unpack_entry(const os::InputFile& archive, const ZipEntry& entry,
                          const PieceSink& sink) {
  const auto state = std::make_unique<inflate_state>();
  isal_inflate_init(state.get());
  std::string input;
  std::string output(kUnzipPieceBytes, '\0');
  std::uint64_t at = entry.data_at;
  for (std::uint64_t left = entry.bytes; left > 0 && state->block_state != ISAL_BLOCK_FINISH;) {
    if (state->avail_in == 0 && at < *archive.size()) {
      ASSIGN_OR_RETURN(piece, archive.read_at(at, std::min<std::uint64_t>(*archive.size() - at,
                                                                          kUnzipPieceBytes)));
      input = std::move(piece);
      at += input.size();
      state->next_in = reinterpret_cast<std::uint8_t*>(input.data());
      state->avail_in = static_cast<std::uint32_t>(input.size());
    }
    std::string_view piece;
    if (entry.is_deflated) {
      state->next_out = reinterpret_cast<std::uint8_t*>(output.data());
      state->avail_out = static_cast<std::uint32_t>(output.size());
      if (isal_inflate(state.get()) != ISAL_DECOMP_OK) break;
      piece = std::string_view(output).substr(0, output.size() - state->avail_out);
    } else {
      piece = std::string_view(input).substr(0, std::exchange(state->avail_in, 0));
    }
    if (piece.empty() && (state->avail_in > 0 || at >= *archive.size())) break;
    piece = piece.substr(0, left);
    left -= piece.size();
    if (!piece.empty()) RETURN_IF_ERROR(sink(piece));
  }
  return {};
}

class UnzippedFile {
 public:
  [[nodiscard]] Result<void> append(std::string_view bytes) {
    if (!file_.append(bytes)) return failure();
    return {};
  }

  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t size) const {
    std::string bytes(size, '\0');
    if (!file_.read_at(offset, bytes)) return failure();
    return bytes;
  }

 private:
  static Error failure() {
    const std::string reason = std::generic_category().message(errno);
    return {ErrorCode::io, concat("cannot unpack the snapshot into ", os::temporary_folder(), ": ",
                                  reason, "; name another folder with TMPDIR")};
  }

  os::ScratchFile file_;
};

}  // namespace

Result<etcd::BoltReader::File> unzip_snapshot(const os::InputFile& archive) {
  ASSIGN_OR_RETURN(entry, read_only_entry(archive));
  RETURN_IF_ERROR(check_unzip_room(archive, entry.bytes));
  const auto file = std::make_shared<UnzippedFile>();
  std::uint64_t written = 0;
  std::uint32_t checksum = 0;
  const auto write = [&](std::string_view piece) -> Result<void> {
    if (written == 0 && !etcd::BoltReader::is_bolt(piece)) {
      return invalid_zip(archive, "whose file is not a snapshot of etcd; unzip it first");
    }
    written += piece.size();
    checksum = crc32_gzip_refl(checksum, reinterpret_cast<const unsigned char*>(piece.data()),
                               piece.size());
    return file->append(piece);
  };
  RETURN_IF_ERROR(unpack_entry(archive, entry, write));
  if (written != entry.bytes || checksum != entry.checksum) {
    return invalid_zip(archive, "that is cut off or damaged");
  }
  return etcd::BoltReader::File{
      written, [file](std::uint64_t at, std::size_t size) { return file->read(at, size); }};
}

}  // namespace paxledger::backup
