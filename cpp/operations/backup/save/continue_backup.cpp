#include "operations/backup/save/continue_backup.hpp"

#include <sys/file.h>

#include <cerrno>
#include <cstdio>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "client/transport/files.hpp"
#include "core/kv/state_keys.hpp"
#include "core/ledger/chain.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/save/fetch_messages.hpp"
#include "operations/backup/save/kept_history.hpp"
#include "operations/backup/save/pin_hold.hpp"

namespace paxledger::backup {
namespace {

Error history_differs() {
  return {ErrorCode::unverified, "the history of the cluster does not continue that of the backup"};
}

// A fork of this process may have the descriptor too, so closing alone would keep the lock.
int unlock_and_close(std::FILE* file) {
  ::flock(::fileno(file), LOCK_UN);
  return std::fclose(file);
}

Result<HistoryBackup> read_to_continue(const std::string& path, const Observer& observer) {
  auto backup = read_history_file(path, observer);
  if (!backup && backup.error().code == ErrorCode::unverified) {
    return Error{ErrorCode::unverified,
                 backup.error().message + ". For new backups, name a new file"};
  }
  return backup;
}

// One attempt to write to one file.
class Continuation {
 public:
  explicit Continuation(BackupSource& source) : source_(source) {}

  // Continues a file that has a history.
  Result<ContinuedBackup> extend(const std::string& path) {
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> lock(std::fopen(path.c_str(), "re"),
                                                               unlock_and_close);
    if (lock == nullptr) return client::io_error("read " + path);
    if (::flock(::fileno(lock.get()), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
      return Error{ErrorCode::io, "another process continues " + path};
    }
    ASSIGN_OR_RETURN(backup, read_to_continue(path, source_.observer()));
    ASSIGN_OR_RETURN(file, disk_.open(path, storage::Disk::Access::write));
    RETURN_IF_ERROR(begin_at(backup.end.checkpoint, backup.end.head));
    if (!backup.is_start_logged) unlogged_start_ = backup.start;
    RETURN_IF_ERROR(fetch_seal());
    // The file may end with an unlogged checkpoint, after which no key has changed.
    if (seal_.checkpoint.height < chain_->height() && seal_.revision == backup.end.revision) {
      RETURN_IF_ERROR(check_head());
      return ContinuedBackup{std::move(backup)};
    }
    HistoryBackupWriter writer(*file, backup);
    if (const auto added = add_blocks(writer); !added) {
      invariant(backup.length > 0, "cutting the file keeps all its sealed runs");
      (void)file->truncate(backup.length);  // only to free the space
      return added.error();
    }
    RETURN_IF_ERROR(writer.seal(proof_));
    backup.end = seal_;
    return ContinuedBackup{std::move(backup), new_blocks_};
  }

  enum class Start : std::uint8_t { first_block, present_state, earlier_backup };

  // Overwrites a file. `earlier` is the backup without history, if it begins with one.
  Result<ContinuedBackup> begin(const std::string& path, Start start,
                                const std::string& earlier = {}) {
    ASSIGN_OR_RETURN(file, disk_.open(path, storage::Disk::Access::write));
    HistoryBackupWriter writer(*file);
    chain_.emplace(source_.cluster());
    if (start == Start::present_state) RETURN_IF_ERROR(fetch_first_state(writer));
    if (start == Start::earlier_backup) RETURN_IF_ERROR(copy_first_state(earlier, writer));
    RETURN_IF_ERROR(fetch_seal());
    RETURN_IF_ERROR(add_blocks(writer));
    RETURN_IF_ERROR(writer.seal(proof_));
    ASSIGN_OR_RETURN(backup, read_history_file(path, source_.observer()));
    return ContinuedBackup{.backup = std::move(backup), .new_blocks = new_blocks_, .lacks = lacks_};
  }

 private:
  Result<void> begin_at(const ledger::Checkpoint& checkpoint, const Digest& head) {
    chain_.emplace(checkpoint.height, head);
    if (checkpoint.cluster == source_.cluster()) return {};
    return Error{ErrorCode::configuration,
                 "the backup is of another cluster, or of one before a restore; name a new file"};
  }

  static EntryVisitor note_head(Digest& head) {
    return [&head](const kv::Entry& entry) {
      if (entry.key == kv::kEngineKey) head = ByteReader(entry.value).digest();
      return Result<void>();
    };
  }

  Result<void> copy_first_state(const std::string& earlier, HistoryBackupWriter& writer) {
    Digest head;
    ASSIGN_OR_RETURN(file, os::InputFile::open(earlier));
    const auto add_page = std::bind_front(&HistoryBackupWriter::add_page, &writer);
    const auto add_messages = std::bind_front(&HistoryBackupWriter::add_messages, &writer);
    ASSIGN_OR_RETURN(summary, read_backup(file, std::nullopt, source_.observer(), note_head(head),
                                          add_page, add_messages));
    if (!summary.messages.is_complete())
      lacks_.push_back("its first state lacks " + summary.messages.missing_text());
    unlogged_start_ = summary.checkpoint;
    return begin_at(summary.checkpoint, head);
  }

  Result<void> fetch_first_state(HistoryBackupWriter& writer) {
    std::optional<PinHold> hold(source_);
    ASSIGN_OR_RETURN(pages, source_.fetch_state());
    Digest head;
    PageChecker checker(std::nullopt, note_head(head));
    while (!pages->empty()) {
      RETURN_IF_ERROR(source_.observer().check_not_cancelled());
      ASSIGN_OR_RETURN(page, pages->pop());
      RETURN_IF_ERROR(checker.add(page.proof.view()));
      RETURN_IF_ERROR(writer.add_page(page.proof.view()));
    }
    // A later block may rewind a group, which then needs finished messages again.
    const auto add_messages = std::bind_front(&HistoryBackupWriter::add_messages, &writer);
    ASSIGN_OR_RETURN(of_messages, fetch_messages(source_, checker.summary().topics,
                                                 Finished::include, add_messages));
    lacks_ = std::move(of_messages);
    hold.reset();
    ASSIGN_OR_RETURN(of_history, save_kept_history(source_, checker.summary().revision, writer));
    lacks_.insert(lacks_.end(), of_history.begin(), of_history.end());
    unlogged_start_ = checker.summary().checkpoint;
    return begin_at(checker.summary().checkpoint, head);
  }

  Result<void> fetch_seal() {
    ASSIGN_OR_RETURN(proof, source_.fetch_seal());
    ASSIGN_OR_RETURN(seal, Seal::of(proof));
    seal_ = std::move(seal);
    proof_ = std::move(proof);
    return {};
  }

  Result<void> check_head() {
    const auto compare = [this](const ledger::Block& block) {
      return block.hash == chain_->hash() ? Result<void>() : history_differs();
    };
    return source_.read_blocks(chain_->height(), chain_->height(), compare);
  }

  Result<void> add_blocks(HistoryBackupWriter& writer) {
    const Height last = seal_.checkpoint.height;
    const auto add = [&](const ledger::Block& block) -> Result<void> {
      source_.observer().progress(
          concat("fetching: block ", block.header.height.value(), " of ", last.value()));
      RETURN_IF_ERROR(source_.observer().check_not_cancelled());
      if (!chain_->append(block)) return history_differs();
      ++new_blocks_;
      if (unlogged_start_ && logs_checkpoint(block, *unlogged_start_)) unlogged_start_.reset();
      return writer.add_block(block);
    };
    RETURN_IF_ERROR(source_.read_blocks(chain_->height().next(), last, add));
    if (chain_->hash() != seal_.head) return history_differs();
    if (!unlogged_start_ || unlogged_start_ == seal_.checkpoint) return {};
    return Error{ErrorCode::pruned,
                 "the backup was begun while the nodes could not write, so no block continues it"};
  }

  BackupSource& source_;
  storage::PosixDisk disk_;
  std::optional<ledger::Chain> chain_;
  // The checkpoint of the first state, until a block has logged it.
  std::optional<ledger::Checkpoint> unlogged_start_;
  Seal seal_;
  std::string proof_;  // of the seal
  std::uint64_t new_blocks_ = 0;
  std::vector<std::string> lacks_;
};

// Begins with the first block if the nodes have all blocks, and otherwise with the present state.
Result<ContinuedBackup> begin_new_backup(BackupSource& source, const std::string& path) {
  using Start = Continuation::Start;
  if (!source.keeps_first_block()) return Continuation(source).begin(path, Start::present_state);
  auto whole = Continuation(source).begin(path, Start::first_block);
  if (whole || !needs_new_file(whole.error())) return whole;
  ASSIGN_OR_RETURN(begun, Continuation(source).begin(path, Start::present_state));
  if (whole.error().code == ErrorCode::not_found) {
    begun.lacks.push_back("it cannot restore an earlier moment, since " + whole.error().message);
  }
  return begun;
}

}  // namespace

Result<HistoryBackup> read_history_file(const std::string& path, const Observer& observer) {
  ASSIGN_OR_RETURN(file, os::InputFile::open(path));
  return read_history_backup(file, std::nullopt, observer);
}

bool needs_new_file(const Error& error) {
  return error.code == ErrorCode::pruned || error.code == ErrorCode::not_found;
}

Result<ContinuedBackup> continue_backup(BackupSource& source, const std::string& path,
                                        FileKind earlier) {
  Result<ContinuedBackup> saved = ContinuedBackup();
  const auto begin = [&](const std::string& partial) -> Result<void> {
    if (earlier == FileKind::backup) {
      saved = Continuation(source).begin(partial, Continuation::Start::earlier_backup, path);
    } else {
      saved = begin_new_backup(source, partial);
    }
    if (!saved) return saved.error();
    invariant(saved->backup.length > 0 && !saved->backup.damage,
              "a file gets its name only after it was read back");
    invariant(earlier != FileKind::backup || saved->backup.start.has_value(),
              "a backup is replaced only by a history that begins with its state");
    return {};
  };
  if (earlier == FileKind::history_backup) {
    saved = Continuation(source).extend(path);
  } else {
    RETURN_IF_ERROR(replace_backup(path, begin));
  }
  if (saved) saved->file = path;
  return saved;
}

}  // namespace paxledger::backup
