#include "cli/backup_file.hpp"

#include <unistd.h>
#include <zstd.h>

#include <cstdlib>
#include <fstream>
#include <memory>
#include <string>

#include "base/byte_reader.hpp"
#include "client/files.hpp"
#include "kv/proof.hpp"
#include "kv/state_keys.hpp"
#include "kv/user.hpp"
#include "storage/posix_disk.hpp"

namespace paxledger::cli {
namespace {

constexpr std::string_view kBackupMagic = "paxledger/backup/1\n";
constexpr std::size_t kBackupPageBytesMax = std::size_t{1} << 26;

Error invalid_backup(const std::string& problem) {
  return {ErrorCode::unverified, "invalid backup: " + problem};
}

// Writes one zstd frame.
class Compressor {
 public:
  explicit Compressor(storage::File& file) : file_(file) {
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_checksumFlag, 1);
  }

  Result<void> write(std::string_view bytes, bool last) {
    ZSTD_inBuffer in{bytes.data(), bytes.size(), 0};
    for (;;) {
      ZSTD_outBuffer out{buffer_.data(), buffer_.size(), 0};
      const std::size_t left =
          ZSTD_compressStream2(context_.get(), &out, &in, last ? ZSTD_e_end : ZSTD_e_continue);
      if (ZSTD_isError(left) != 0) return Error{ErrorCode::io, ZSTD_getErrorName(left)};
      if (auto done = file_.write_at(offset_, {buffer_.data(), out.pos}); !done) return done;
      offset_ += out.pos;
      if (last ? left == 0 : in.pos == in.size) return {};
    }
  }

 private:
  storage::File& file_;
  std::uint64_t offset_ = 0;
  std::string buffer_ = std::string(ZSTD_CStreamOutSize(), '\0');
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context_{ZSTD_createCCtx(), ZSTD_freeCCtx};
};

// Reads a file that is one zstd frame.
class Decompressor {
 public:
  explicit Decompressor(storage::File& file) : file_(file) {}

  Result<std::string> read(std::size_t size) {
    auto bytes = read_at_most(size);
    if (bytes && bytes->size() < size) return invalid_backup("pages are missing at its end");
    return bytes;
  }

  // Checks that everything was read.
  Result<void> finish() {
    const auto more = read_at_most(1);
    if (!more) return more.error();
    const auto size = file_.size();
    if (!size) return size.error();
    if (more->empty() && in_.pos == in_.size && offset_ == *size) return {};
    return invalid_backup("bytes follow the last page");
  }

 private:
  Result<std::string> read_at_most(std::size_t size) {
    std::string bytes(size, '\0');
    ZSTD_outBuffer out{bytes.data(), size, 0};
    while (out.pos < size && !ended_) {
      if (in_.pos == in_.size) {
        const auto count = file_.read_at(offset_, buffer_);
        if (!count) return count.error();
        // zstd keeps the last byte of a frame unread until it has given out all content.
        if (*count == 0) return invalid_backup("the file is truncated");
        offset_ += *count;
        in_ = {buffer_.data(), *count, 0};
      }
      const std::size_t left = ZSTD_decompressStream(context_.get(), &out, &in_);
      if (ZSTD_isError(left) != 0) return invalid_backup(ZSTD_getErrorName(left));
      ended_ = left == 0;
    }
    bytes.resize(out.pos);
    return bytes;
  }

  storage::File& file_;
  std::uint64_t offset_ = 0;
  bool ended_ = false;
  std::string buffer_ = std::string(ZSTD_DStreamInSize(), '\0');
  ZSTD_inBuffer in_{};
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context_{ZSTD_createDCtx(), ZSTD_freeDCtx};
};

Result<BackupSummary> write_pages(storage::Disk& disk, const std::string& path,
                                  client::Spool& pages) {
  const auto file = disk.open(path, storage::Disk::Access::write);
  if (!file) return file.error();
  Compressor out(**file);
  for (std::string bytes(kBackupMagic); !pages.empty(); bytes.clear()) {
    const auto page = pages.pop();
    if (!page) return page.error();
    append_sized(bytes, page->proof.view());
    if (auto written = out.write(bytes, pages.empty()); !written) return written.error();
  }
  if (auto synced = (*file)->sync(); !synced) return synced.error();
  return read_backup(path, std::nullopt);
}

Result<std::string> read_page(Decompressor& in) {
  const auto length = in.read(sizeof(std::uint32_t));
  if (!length) return length.error();
  const auto size = read_le<std::uint32_t>(*length, 0);
  if (size > kBackupPageBytesMax) return invalid_backup("a page is too large");
  return in.read(size);
}

Result<void> add_entries(const kv::Proof& page, BackupSummary& summary, const EntryVisitor& visit) {
  const auto entries = kv::verify_range(page.tree, summary.checkpoint.state, page.range);
  if (!entries) return invalid_backup(entries.error().message);
  for (const kv::Entry& entry : *entries) {
    if (!kv::is_system_key(entry.key)) ++summary.keys;
    if (entry.key == kv::kCountersKey && entry.value.size() >= sizeof(std::uint64_t)) {
      summary.revision = Revision(read_le<std::uint64_t>(entry.value, 0));
    }
    if (!visit) continue;
    if (auto visited = visit(entry); !visited) return visited;
  }
  return {};
}

}  // namespace

Result<BackupSummary> write_backup(const std::filesystem::path& file, client::Spool& pages) {
  if (std::filesystem::exists(file) &&
      !std::filesystem::is_regular_file(std::filesystem::symlink_status(file))) {
    return Error{ErrorCode::io, "cannot replace " + file.string() + ": not a regular file"};
  }
  std::string partial = file.string() + ".partial-XXXXXX";
  const int descriptor = ::mkstemp(partial.data());  // with mode 0600
  if (descriptor < 0) return client::io_error("write " + file.string());
  ::close(descriptor);
  storage::PosixDisk disk;
  auto summary = write_pages(disk, partial, pages);
  auto done = summary ? disk.rename(partial, file) : Result<void>(summary.error());
  if (done) done = disk.sync_directory(std::filesystem::absolute(file).parent_path());
  if (done) return summary;
  (void)disk.remove(partial);
  return done.error();
}

bool is_backup(const std::filesystem::path& file) {
  if (!std::filesystem::is_regular_file(file)) return false;  // a pipe can be read only once
  std::string magic(4, '\0');
  std::ifstream(file, std::ios::binary).read(magic.data(), 4);
  return read_le<std::uint32_t>(magic, 0) == ZSTD_MAGICNUMBER;
}

Result<BackupSummary> read_backup(const std::filesystem::path& file,
                                  const std::optional<ledger::ClusterKeys>& keys,
                                  const EntryVisitor& visit) {
  storage::PosixDisk disk;
  const auto opened = disk.open(file, storage::Disk::Access::read);
  if (!opened) return opened.error();
  Decompressor in(**opened);
  const auto magic = in.read(kBackupMagic.size());
  if (!magic) return magic.error();
  if (*magic != kBackupMagic) return invalid_backup("unknown format or version");
  BackupSummary summary;
  std::string from;  // of the next page
  do {
    const auto bytes = read_page(in);
    if (!bytes) return bytes.error();
    const auto page = kv::decode_proof(*bytes);
    if (!page) return invalid_backup(page.error().message);
    const auto checkpoint = keys && from.empty() ? ledger::verify_note(page->note, *keys)
                                                 : ledger::parse_note(page->note);
    if (!checkpoint) return invalid_backup(checkpoint.error().message);
    if (from.empty()) summary.checkpoint = *checkpoint;
    const bool advances = page->range.to.empty() || page->range.to > from;
    if (*checkpoint != summary.checkpoint || page->range.from != from || !advances) {
      return invalid_backup("a page does not continue the one before it");
    }
    if (auto added = add_entries(*page, summary, visit); !added) return added.error();
    from = page->range.to;
  } while (!from.empty());
  if (auto finished = in.finish(); !finished) return finished.error();
  return summary;
}

}  // namespace paxledger::cli
