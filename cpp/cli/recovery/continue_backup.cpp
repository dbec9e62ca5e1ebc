#include "cli/recovery/continue_backup.hpp"

#include <fmt/format.h>
#include <sys/file.h>

#include <cerrno>
#include <cstdio>
#include <utility>

#include "base/byte_reader.hpp"
#include "cli/history/longest_chain.hpp"
#include "client/keys/block_reader.hpp"
#include "client/keys/scan.hpp"
#include "client/transport/files.hpp"
#include "kv/state_keys.hpp"
#include "ledger/chain.hpp"
#include "storage/disk/posix_disk.hpp"

namespace paxledger::cli {
namespace {

Result<HistoryBackup> read_history_file(const std::string& path) {
  auto file = net::InputFile::open(path);
  return file ? read_history_backup(*file, std::nullopt) : file.error();
}

class Continuation {
 public:
  Continuation(Connection& connection, std::shared_ptr<client::Verifier> verifier,
               const std::function<Result<void>(Height)>& check)
      : connection_(connection), verifier_(std::move(verifier)), check_(check) {}

  // Continues a file that has a history.
  Result<ContinuedBackup> extend(const std::string& path) {
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> lock(std::fopen(path.c_str(), "re"),
                                                               std::fclose);
    if (lock == nullptr) return client::io_error("read " + path);
    if (::flock(::fileno(lock.get()), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
      return Error{ErrorCode::io, "another process continues " + path};
    }
    auto backup = read_history_file(path);
    const auto file = backup ? disk_.open(path, storage::Disk::Access::write) : backup.error();
    if (!file) return file.error();
    HistoryBackupWriter writer(**file, backup->length);
    begin_at(backup->end.checkpoint, backup->end.head);
    auto added = add_blocks(writer);
    if (!added) (void)(*file)->truncate(backup->length);  // only to free the space
    const auto sealed = added ? writer.seal(proof_) : added;
    if (!sealed) return sealed.error();
    backup->end = seal_;
    return ContinuedBackup{std::move(*backup), new_blocks_};
  }

  // Fills an empty file. `earlier` is a backup without history, or empty.
  Result<ContinuedBackup> begin(const std::string& path, const std::string& earlier) {
    const auto file = disk_.open(path, storage::Disk::Access::write);
    if (!file) return file.error();
    HistoryBackupWriter writer(**file, 0);
    auto done = earlier.empty() ? fetch_first_state(writer) : copy_first_state(earlier, writer);
    if (done) done = add_blocks(writer);
    if (done) done = writer.seal(proof_);
    auto backup = done ? read_history_file(path) : done.error();
    if (!backup) return backup.error();
    return ContinuedBackup{std::move(*backup), new_blocks_};
  }

 private:
  void begin_at(const ledger::Checkpoint& checkpoint, const Digest& head) {
    cluster_ = checkpoint.cluster;
    chain_.emplace(checkpoint.height, head);
  }

  EntryVisitor note_head(Digest& head) {
    return [&head](const kv::Entry& entry) {
      if (entry.key == kv::kEngineKey) head = ByteReader(entry.value).digest();
      return Result<void>();
    };
  }

  Result<void> copy_first_state(const std::string& earlier, HistoryBackupWriter& writer) {
    Digest head;
    auto file = net::InputFile::open(earlier);
    const auto summary = file
                             ? read_backup(*file, std::nullopt, note_head(head),
                                           std::bind_front(&HistoryBackupWriter::add_page, &writer))
                             : file.error();
    if (!summary) return summary.error();
    begin_at(summary->checkpoint, head);
    return {};
  }

  // Only if the first block is pruned.
  Result<void> fetch_first_state(HistoryBackupWriter& writer) {
    const auto source = find_longest_chain(connection_);
    if (!source || source->first == Height(1)) return source ? Result<void>() : source.error();
    const auto progress = [](std::size_t keys) {
      show_progress(fmt::format("fetching: {} keys", keys));
    };
    const auto scanned = client::scan(*connection_.client, {.progress = progress,
                                                            .verifier = verifier_,
                                                            .range = kv::KeyRange{},
                                                            .keep_proofs = true});
    if (!scanned) return scanned.error();
    Digest head;
    PageChecker checker(std::nullopt, note_head(head));
    while (!scanned->pages->empty()) {
      const auto page = scanned->pages->pop();
      auto added = page ? checker.add(page->proof.view()) : page.error();
      if (added) added = writer.add_page(page->proof.view());
      if (!added) return added;
    }
    begin_at(checker.summary().checkpoint, head);
    return {};
  }

  Result<void> fetch_seal() {
    const auto proven = client::await<Result<client::Proven>>(
        [&](const auto& done) { verifier_->prove(sealed_range(), {}, done); });
    auto seal = proven ? Seal::of(proven->page.proof.view()) : proven.error();
    if (!seal) return seal.error();
    seal_ = std::move(*seal);
    proof_ = proven->page.proof.view();
    if (!chain_) begin_at({seal_.checkpoint.cluster}, ledger::genesis(seal_.checkpoint.cluster));
    if (cluster_ == seal_.checkpoint.cluster) return check_(seal_.checkpoint.height);
    return Error{ErrorCode::configuration,
                 "the backup is of another cluster, or of one before a restore; name a new file"};
  }

  Result<void> add_blocks(HistoryBackupWriter& writer) {
    const auto fetched = fetch_seal();
    const auto source = fetched ? find_longest_chain(connection_) : fetched.error();
    if (!source) return source.error();
    const Height first = chain_->height().next();
    const Height last = seal_.checkpoint.height;
    if (first <= last && first < source->first) {
      return Error{ErrorCode::pruned,
                   fmt::format("the backup ends with block {}, but the nodes have pruned all below "
                               "{}; name a new file",
                               chain_->height().value(), source->first.value())};
    }
    const Error differs{ErrorCode::unverified,
                        "the history of the cluster does not continue that of the backup"};
    const auto add = [&](const ledger::Block& block, const auto& /*outcomes*/) -> Result<void> {
      show_progress(
          fmt::format("fetching: block {} of {}", block.header.height.value(), last.value()));
      ++new_blocks_;
      return chain_->append(block) ? writer.add_block(block) : differs;
    };
    auto read = client::read_blocks(*connection_.client, source->call, first, last, add);
    return !read || chain_->hash() == seal_.head ? read : differs;
  }

  Connection& connection_;
  std::shared_ptr<client::Verifier> verifier_;
  const std::function<Result<void>(Height)>& check_;
  storage::PosixDisk disk_;
  ClusterId cluster_;
  std::optional<ledger::Chain> chain_;
  Seal seal_;
  std::string proof_;  // of the seal
  std::uint64_t new_blocks_ = 0;
};

}  // namespace

Result<ContinuedBackup> continue_backup(Connection& connection,
                                        const std::shared_ptr<client::Verifier>& verifier,
                                        const std::string& path, FileKind earlier,
                                        const std::function<Result<void>(Height)>& check) {
  Continuation continuation(connection, verifier, check);
  if (earlier == FileKind::history_backup) return continuation.extend(path);
  Result<ContinuedBackup> begun = ContinuedBackup();
  const auto done = replace_backup(path, [&](const std::string& partial) {
    begun = continuation.begin(partial, earlier == FileKind::backup ? path : "");
    return begun ? Result<void>() : begun.error();
  });
  return done ? begun : done.error();
}

const char* signatures_text(bool are_checked) {
  return are_checked ? "signed by a majority"
                     : "whose signatures were NOT checked (--keys does that)";
}

Json history_backup_json(const HistoryBackup& backup, bool signatures_checked) {
  return {{"ok", true},
          {"first_block", backup.first_block().value()},
          {"first_revision", backup.start_revision.value()},
          {"revision", backup.end.revision.value()},
          {"height", backup.end.checkpoint.height.value()},
          {"state", backup.end.checkpoint.state.hex()},
          {"signatures_checked", signatures_checked}};
}

std::string history_backup_text(const HistoryBackup& backup, bool signatures_checked) {
  return fmt::format("every moment from revision {} to {}, at checkpoint {}, {}",
                     backup.start_revision.value(), backup.end.revision.value(),
                     backup.end.checkpoint.height.value(), signatures_text(signatures_checked));
}

Result<ExitCode> verify_history_backup(const CommonOptions& options, net::InputFile& file,
                                       const std::string& keys_file) {
  const auto keys = keys_of(keys_file);
  const auto backup = keys ? read_history_backup(file, *keys) : keys.error();
  if (!backup) return backup.error();
  return print(options, history_backup_json(*backup, keys->has_value()),
               "a complete backup of " + history_backup_text(*backup, keys->has_value()));
}

}  // namespace paxledger::cli
