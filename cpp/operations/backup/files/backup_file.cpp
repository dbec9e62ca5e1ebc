#include "operations/backup/files/backup_file.hpp"

#include <zstd.h>

#include <memory>
#include <string>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/os/existing_file.hpp"
#include "base/os/replace_file.hpp"
#include "base/try.hpp"
#include "client/proofs/trust.hpp"
#include "client/transport/files.hpp"
#include "cmdline/terminal/streams.hpp"
#include "core/kv/commands/owners.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/kv/user.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/files/file_kind.hpp"

namespace paxledger::backup {
namespace {

constexpr std::string_view kBackupMagic = "paxledger/backup/1\n";
constexpr std::size_t kBackupPageBytesMax = std::size_t{1} << 26;

// Writes one zstd frame.
class Compressor {
 public:
  explicit Compressor(terminal::Output& output) : output_(output) {
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_checksumFlag, 1);
  }

  Result<void> write(std::string_view bytes, bool last) {
    ZSTD_inBuffer in{bytes.data(), bytes.size(), 0};
    for (;;) {
      ZSTD_outBuffer out{buffer_.data(), buffer_.size(), 0};
      const std::size_t left =
          ZSTD_compressStream2(context_.get(), &out, &in, last ? ZSTD_e_end : ZSTD_e_continue);
      if (ZSTD_isError(left) != 0) return Error{ErrorCode::io, ZSTD_getErrorName(left)};
      output_.stream() << std::string_view(buffer_.data(), out.pos);
      RETURN_IF_ERROR(output_.check());
      if (last ? left == 0 : in.pos == in.size) return {};
    }
  }

 private:
  terminal::Output& output_;
  std::string buffer_ = std::string(ZSTD_CStreamOutSize(), '\0');
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context_{ZSTD_createCCtx(), ZSTD_freeCCtx};
};

// Reads a file that is one zstd frame.
class Decompressor {
 public:
  explicit Decompressor(os::InputFile& file) : file_(file) {}

  Result<std::string> read(std::size_t size) {
    auto bytes = read_at_most(size);
    if (bytes && bytes->size() < size) return invalid_backup("pages are missing at its end");
    return bytes;
  }

  // Checks that everything was read.
  Result<void> finish() {
    ASSIGN_OR_RETURN(more, read_at_most(1));
    ASSIGN_OR_RETURN(rest, file_.peek(1));
    if (more.empty() && in_.pos == in_.size && rest.empty()) return {};
    return invalid_backup("bytes follow the last page");
  }

 private:
  Result<std::string> read_at_most(std::size_t size) {
    std::string bytes(size, '\0');
    ZSTD_outBuffer out{bytes.data(), size, 0};
    while (out.pos < size && !ended_) {
      if (in_.pos == in_.size) {
        ASSIGN_OR_RETURN(count, file_.read(std::span(buffer_)));
        // zstd keeps the last byte of a frame unread until it has given out all content.
        if (count == 0) return invalid_backup("the file is truncated");
        in_ = {buffer_.data(), count, 0};
      }
      const std::size_t left = ZSTD_decompressStream(context_.get(), &out, &in_);
      if (ZSTD_isError(left) != 0) return invalid_backup(ZSTD_getErrorName(left));
      ended_ = left == 0;
    }
    bytes.resize(out.pos);
    return bytes;
  }

  os::InputFile& file_;
  bool ended_ = false;
  std::string buffer_ = std::string(ZSTD_DStreamInSize(), '\0');
  ZSTD_inBuffer in_{};
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context_{ZSTD_createDCtx(), ZSTD_freeDCtx};
};

Result<std::string> read_page(Decompressor& in) {
  ASSIGN_OR_RETURN(length, in.read(sizeof(std::uint32_t)));
  const auto size = read_le<std::uint32_t>(length, 0);
  if (size > kBackupPageBytesMax) return invalid_backup("a page is too large");
  return in.read(size);
}

Result<void> add_entries(const kv::Proof& page, BackupSummary& summary, const EntryVisitor& visit) {
  const auto entries = kv::verify_range(page.tree, summary.checkpoint.state, page.range);
  if (!entries) return invalid_backup(entries.error().message);
  for (const kv::Entry& entry : *entries) {
    if (!kv::is_system_key(entry.key)) ++summary.keys;
    if (entry.key.starts_with(kv::kLeasePrefix)) {
      summary.leases[LeaseId(kv::number_of(entry.key))] =
          kv::parse_lease(entry.value).value_or(kv::Lease());
    }
    if (entry.key == kv::kCountersKey && entry.value.size() >= sizeof(std::uint64_t)) {
      summary.revision = Revision(read_le<std::uint64_t>(entry.value, 0));
      summary.time = kv::StateMachine::time_in(entry.value);
    }
    if (entry.key == kv::kOriginKey) summary.origin = kv::Origin::parse(entry.value);
    if (shows_secured_cluster(entry.key)) summary.is_secured = true;
    if (visit) RETURN_IF_ERROR(visit(entry));
  }
  return {};
}

// A stream cannot be read back, so with `checks` each page is checked before it is written.
Result<BackupSummary> write_pages(const std::string& file, client::Spool& pages, bool checks,
                                  const Observer& observer) {
  ASSIGN_OR_RETURN(output, terminal::Output::open(file));
  Compressor out(output);
  PageChecker checker(std::nullopt, {});
  std::uint64_t keys = 0;
  for (std::string bytes(kBackupMagic); !pages.empty(); bytes.clear()) {
    RETURN_IF_ERROR(observer.check_not_cancelled());
    ASSIGN_OR_RETURN(page, pages.pop());
    keys += page.items.size();
    observer.progress(concat("writing the backup: ", keys, " keys"));
    if (checks) {
      RETURN_IF_ERROR(checker.add(page.proof.view()));
      if (checker.is_complete() != pages.empty()) return invalid_backup("it is not a whole state");
    }
    append_sized(bytes, page.proof.view());
    RETURN_IF_ERROR(out.write(bytes, pages.empty()));
  }
  RETURN_IF_ERROR(output.finish());
  if (checks) return checker.summary();
  ASSIGN_OR_RETURN(written, os::InputFile::open(file));
  return read_backup(written, std::nullopt, observer);
}

}  // namespace

bool shows_secured_cluster(std::string_view key) {
  // In an unsecured cluster, the owner of the etcd fronts has an empty public key.
  const bool is_owner = key.starts_with(kv::kOwnerPrefix) && key != kv::kOwnerPrefix;
  return is_owner || key.starts_with(kv::kUserPrefix) || key == kv::kNodesKey;
}

Error invalid_backup(const std::string& problem) {
  return {ErrorCode::unverified, "invalid backup: " + problem};
}

Result<std::optional<ledger::ClusterKeys>> read_optional_keys(const std::string& keys_file) {
  if (keys_file.empty()) return std::optional<ledger::ClusterKeys>();
  ASSIGN_OR_RETURN(keys, client::read_keys(keys_file));
  return std::optional(std::move(keys));
}

Result<void> PageChecker::add(std::string_view bytes) {
  const auto page = kv::decode_proof(bytes);
  if (!page) return invalid_backup(page.error().message);
  const auto checkpoint = keys_ && from_.empty() ? ledger::verify_note(page->note, *keys_)
                                                 : ledger::parse_note(page->note);
  if (!checkpoint) return invalid_backup(checkpoint.error().message);
  if (from_.empty()) summary_.checkpoint = *checkpoint;
  const bool advances = page->range.to.empty() || page->range.to > from_;
  if (*checkpoint != summary_.checkpoint || page->range.from != from_ || !advances) {
    return invalid_backup("a page does not continue the one before it");
  }
  from_ = page->range.to;
  return add_entries(*page, summary_, visit_);
}

Result<void> replace_backup(const std::filesystem::path& file,
                            const std::function<Result<void>(const std::string&)>& write) {
  if (std::filesystem::exists(file) &&
      !std::filesystem::is_regular_file(std::filesystem::symlink_status(file))) {
    return Error{ErrorCode::io, "cannot replace " + file.string() + ": not a regular file"};
  }
  return os::replace_file_with(file, write, {.is_private = true});
}

Result<BackupSummary> write_backup(const std::filesystem::path& file, client::Spool& pages,
                                   const Observer& observer, Revision replaced) {
  if (terminal::is_stream(file)) return write_pages(file, pages, /*checks=*/true, observer);
  BackupSummary summary;
  const auto write = [&](const std::string& partial) -> Result<void> {
    ASSIGN_OR_RETURN(written, write_pages(partial, pages, /*checks=*/false, observer));
    invariant(pages.empty(), "a file is replaced only by one that has all pages");
    summary = std::move(written);
    // A cluster that began again without data has the old name, but a lower revision.
    if (summary.revision >= replaced) return {};
    return os::not_replaced(
        file, concat("a backup of revision ", replaced.value(), ", but the cluster is only at ",
                     summary.revision.value()));
  };
  RETURN_IF_ERROR(replace_backup(file, write));
  return summary;
}

bool is_backup(std::string_view start) {
  return start.size() >= 4 && read_le<std::uint32_t>(start, 0) == ZSTD_MAGICNUMBER;
}

Result<BackupSummary> read_backup(os::InputFile& file,
                                  const std::optional<ledger::ClusterKeys>& keys,
                                  const Observer& observer, const EntryVisitor& visit,
                                  const PageVisitor& visit_page) {
  Decompressor in(file);
  ASSIGN_OR_RETURN(magic, in.read(kBackupMagic.size()));
  RETURN_IF_ERROR(check_version(magic, kBackupMagic));
  if (magic != kBackupMagic) return invalid_backup("unknown format or version");
  PageChecker checker(keys, visit);
  do {
    if (!visit) observer.progress("checking the backup: " + terminal::amount_read(file));
    RETURN_IF_ERROR(observer.check_not_cancelled());
    ASSIGN_OR_RETURN(bytes, read_page(in));
    RETURN_IF_ERROR(checker.add(bytes));
    if (visit_page) RETURN_IF_ERROR(visit_page(bytes));
  } while (!checker.is_complete());
  RETURN_IF_ERROR(in.finish());
  return checker.summary();
}

}  // namespace paxledger::backup
