#include "operations/backup/save/save_backup.hpp"

#include <filesystem>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/os/existing_file.hpp"
#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "cmdline/terminal/streams.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/tree/proof.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/save/fetch_messages.hpp"
#include "operations/backup/save/pin_hold.hpp"
#include "operations/backup/save/same_ledger.hpp"

namespace paxledger::backup {
namespace {

constexpr std::string_view kMayLackLastWrites =
    "it may lack the last writes: the nodes have no leader, and a voter is silent or has applied "
    "more";

// Whatever is no regular file counts as empty.
Result<FileKind> kind_at(const std::string& path) {
  std::error_code error;
  if (terminal::is_stream(path) || !std::filesystem::is_regular_file(path, error)) {
    return FileKind::empty;
  }
  ASSIGN_OR_RETURN(file, os::InputFile::open(path));
  ASSIGN_OR_RETURN(start, file.peek(kFileStartBytes));
  return kind_of_file(start);
}

Result<Destination> prepare_plain_file(const BackupRequest& request) {
  ASSIGN_OR_RETURN(kind, kind_at(request.path));
  if (kind == FileKind::backup || kind == FileKind::empty) return Destination{request, kind};
  if (kind != FileKind::history_backup) return os::not_replaced(request.path, describe(kind));
  return Error{ErrorCode::configuration,
               concat(request.path, " is ", describe(kind),
                      "; continue it with --history, or name another file")};
}

Result<Destination> prepare_history_file(const BackupRequest& request) {
  if (terminal::is_stream(request.path)) {
    return Error{ErrorCode::configuration, "--history continues a file, so it cannot use a pipe"};
  }
  ASSIGN_OR_RETURN(kind, kind_at(request.path));
  if (kind == FileKind::history_backup || kind == FileKind::backup || kind == FileKind::empty) {
    return Destination{request, kind};
  }
  return Error{ErrorCode::configuration,
               concat(request.path, " is ", describe(kind), "; name another file")};
}

// Returns the revision of the backup that is to be replaced, which must be of this cluster.
Result<Revision> revision_to_replace(const BackupSource& source, const Destination& destination) {
  if (destination.earlier != FileKind::backup) return Revision(0);
  const std::string& path = destination.request.path;
  ASSIGN_OR_RETURN(file, os::InputFile::open(path));
  Digest head;
  const auto take_head = [&head](const kv::Entry& entry) {
    if (entry.key == kv::kEngineKey) head = ByteReader(entry.value).digest();
    return Result<void>();
  };
  std::string note;
  const auto take_note = [&note](std::string_view page) {
    if (note.empty()) note = kv::decode_proof(page)->note;  // read_backup() has checked the page
    return Result<void>();
  };
  const auto old = read_backup(file, std::nullopt, source.observer(), take_head, take_note);
  if (!old && old.error().code != ErrorCode::unverified) return old.error();
  if (!old) return os::not_replaced(path, concat("no intact backup (", old.error().message, ")"));
  if (old->checkpoint.cluster != source.cluster()) {
    return os::not_replaced(path, "a backup of another cluster, or of one before a restore");
  }
  if (!is_same_ledger(source, old->checkpoint.height, head, note)) {
    return os::not_replaced(path, kOfAnotherLedger);
  }
  return old->revision;
}

Result<SavedBackup> save_state(BackupSource& source, const Destination& destination) {
  const std::string& path = destination.request.path;
  ASSIGN_OR_RETURN(replaced, revision_to_replace(source, destination));
  const PinHold hold(source);
  ASSIGN_OR_RETURN(pages, source.fetch_state());
  SavedBackup saved{.file = path};
  const auto supply = [&](const kv::Tree& topics, const RecordSink& sink) -> Result<void> {
    ASSIGN_OR_RETURN(lacks, fetch_messages(source, topics, Finished::leave_out, sink));
    saved.lacks = std::move(lacks);
    if (saved.is_complete() || destination.earlier != FileKind::backup) return {};
    return Error{ErrorCode::io,
                 concat(path,
                        " was not replaced, since it may have the last copy of messages. Name "
                        "a new file to save the rest. The new backup is incomplete: ",
                        saved.lacks.front())};
  };
  ASSIGN_OR_RETURN(summary, write_backup(path, *pages, source.observer(), replaced, supply));
  saved.state = std::move(summary);
  return saved;
}

Result<SavedBackup> save_history(BackupSource& source, const Destination& destination) {
  const auto& [request, earlier] = destination;
  auto saved = request.rotation.keep > 0
                   ? back_up_into_folder(source, request.path, request.rotation)
                   : continue_backup(source, request.path, earlier);
  if (!saved) {
    Error error = saved.error();
    if (needs_new_file(error) && earlier != FileKind::empty) error.message += "; name a new file";
    // Callers would take `not_found` for a missing key.
    if (error.code == ErrorCode::not_found) error.code = ErrorCode::io;
    return error;
  }
  return SavedBackup{.file = std::move(saved->file),
                     .history = std::move(saved->backup),
                     .new_blocks = saved->new_blocks,
                     .lacks = std::move(saved->lacks),
                     .removed = std::move(saved->removed)};
}

}  // namespace

Result<Destination> prepare_destination(const BackupRequest& request) {
  invariant(request.with_history || request.rotation.keep == 0, "only histories are rotated");
  RETURN_IF_ERROR(terminal::check_not_terminal(request.path, "a backup"));
  if (!request.with_history) return prepare_plain_file(request);
  if (request.rotation.keep == 0) return prepare_history_file(request);
  RETURN_IF_ERROR(prepare_backup_folder(request.path));
  return Destination{request};
}

Result<SavedBackup> save_backup(const Nodes& nodes, std::shared_ptr<client::Verifier> verifier,
                                const Destination& destination, const Observer& observer) {
  const BackupRequest& request = destination.request;
  ASSIGN_OR_RETURN(source, BackupSource::open(nodes, std::move(verifier), observer));
  ASSIGN_OR_RETURN(saved, request.with_history ? save_history(source, destination)
                                               : save_state(source, destination));
  saved.is_history_checked = source.is_history_checked();
  if (!source.is_current()) saved.lacks.emplace_back(kMayLackLastWrites);
  // Some nodes may be down. The backup is good all the same.
  if (saved.is_complete()) (void)nodes.ask_all("backup", std::chrono::seconds(1));
  return saved;
}

}  // namespace paxledger::backup
