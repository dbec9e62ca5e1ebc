#include "operations/backup/files/backup_file.hpp"

#include <zstd.h>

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
#include "operations/backup/files/zstd_frame.hpp"

namespace paxledger::backup {
namespace {

constexpr std::string_view kBackupMagic = "paxledger/backup/2\n";
constexpr std::string_view kFirstBackupMagic = "paxledger/backup/1\n";
constexpr std::size_t kBackupPageBytesMax = std::size_t{1} << 26;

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
    if (describes_messages(entry.key)) summary.topics.put(entry);
    if (visit) RETURN_IF_ERROR(visit(entry));
  }
  return {};
}

// A stream cannot be read back, so each part is checked before it is written.
Result<BackupSummary> write_content(const std::string& file, client::Spool& pages,
                                    const MessageSupplier& supply, const Observer& observer) {
  ASSIGN_OR_RETURN(output, terminal::Output::open(file));
  Compressor out(output);
  RETURN_IF_ERROR(out.write(kBackupMagic, /*last=*/false));
  const auto write_part = [&out](std::string_view part) {
    std::string bytes;
    append_sized(bytes, part);
    return out.write(bytes, /*last=*/false);
  };
  PageChecker checker(std::nullopt, {});
  while (!pages.empty()) {
    RETURN_IF_ERROR(observer.check_not_cancelled());
    ASSIGN_OR_RETURN(page, pages.pop());
    RETURN_IF_ERROR(checker.add(page.proof.view()));
    if (checker.is_complete() != pages.empty()) return invalid_backup("it is not a whole state");
    observer.progress(concat("writing the backup: ", checker.summary().keys, " keys"));
    RETURN_IF_ERROR(write_part(page.proof.view()));
  }
  BackupSummary summary = checker.summary();
  MessageSearch search(summary.topics);
  const auto write_messages = [&](std::string_view record) -> Result<void> {
    ASSIGN_OR_RETURN(messages, SignedMessages::decode(record, summary.checkpoint.cluster));
    RETURN_IF_ERROR(search.add(messages));
    return write_part(record);
  };
  if (supply) RETURN_IF_ERROR(supply(summary.topics, write_messages));
  summary.messages = search.finish();
  RETURN_IF_ERROR(out.write({}, /*last=*/true));
  RETURN_IF_ERROR(output.finish());
  return summary;
}

// Reads the two parts of a file, one after the other.
class BackupReader {
 public:
  BackupReader(os::InputFile& file, const std::optional<ledger::ClusterKeys>& keys,
               const Observer& observer, bool shows_progress)
      : file_(file), in_(file), keys_(keys), observer_(observer), shows_progress_(shows_progress) {}

  Result<BackupSummary> read_pages(const EntryVisitor& visit, const PageVisitor& visit_page) {
    ASSIGN_OR_RETURN(magic, in_.read(kBackupMagic.size()));
    RETURN_IF_ERROR(check_version(magic, kBackupMagic));
    may_have_messages_ = magic == kBackupMagic;
    if (!may_have_messages_ && magic != kFirstBackupMagic)
      return invalid_backup("unknown format or version");
    PageChecker checker(keys_, visit);
    do {
      ASSIGN_OR_RETURN(bytes, read_part());
      RETURN_IF_ERROR(checker.add(bytes));
      if (visit_page) RETURN_IF_ERROR(visit_page(bytes));
    } while (!checker.is_complete());
    return checker.summary();
  }

  Result<MessageCensus> read_messages(const BackupSummary& state, const RecordSink& visit) {
    MessageSearch search(state.topics);
    while (may_have_messages_) {
      ASSIGN_OR_RETURN(has_ended, in_.has_ended());
      if (has_ended) break;
      ASSIGN_OR_RETURN(bytes, read_part());
      ASSIGN_OR_RETURN(messages, SignedMessages::decode(bytes, state.checkpoint.cluster));
      if (keys_ && 2 * ledger::signers_of(messages.note, *keys_).size() <= keys_->keys.size())
        continue;
      RETURN_IF_ERROR(search.add(messages));
      if (visit) RETURN_IF_ERROR(visit(bytes));
    }
    RETURN_IF_ERROR(in_.finish());
    return search.finish();
  }

 private:
  Result<std::string> read_part() {
    if (shows_progress_) observer_.progress("checking the backup: " + terminal::amount_read(file_));
    RETURN_IF_ERROR(observer_.check_not_cancelled());
    return read_page(in_);
  }

  os::InputFile& file_;
  Decompressor in_;
  std::optional<ledger::ClusterKeys> keys_;
  const Observer& observer_;
  bool shows_progress_;
  bool may_have_messages_ = false;
};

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
                                   const Observer& observer, Revision replaced,
                                   const MessageSupplier& supply) {
  if (terminal::is_stream(file)) return write_content(file, pages, supply, observer);
  BackupSummary summary;
  const auto write = [&](const std::string& partial) -> Result<void> {
    RETURN_IF_ERROR(write_content(partial, pages, supply, observer));
    invariant(pages.empty(), "a file is replaced only by one that has all pages");
    ASSIGN_OR_RETURN(written, os::InputFile::open(partial));
    ASSIGN_OR_RETURN(read_back, read_backup(written, std::nullopt, observer));
    summary = std::move(read_back);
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
                                  const PageVisitor& visit_page, const RecordSink& visit_messages) {
  BackupReader reader(file, keys, observer, /*shows_progress=*/!visit && !visit_messages);
  ASSIGN_OR_RETURN(summary, reader.read_pages(visit, visit_page));
  ASSIGN_OR_RETURN(census, reader.read_messages(summary, visit_messages));
  summary.messages = std::move(census);
  return summary;
}

Result<BackupSummary> read_backup_pages(os::InputFile& file, const Observer& observer,
                                        const EntryVisitor& visit) {
  return BackupReader(file, std::nullopt, observer, /*shows_progress=*/false).read_pages(visit, {});
}

}  // namespace paxledger::backup
