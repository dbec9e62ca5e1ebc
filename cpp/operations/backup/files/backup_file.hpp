// A backup: the proofs of the whole state at one checkpoint, and the bytes of its unfinished
// messages (docs/spec/proof-format.md, signed_messages.hpp).
//
//   file := zstd("paxledger/backup/1\n" { proof:str }+)
//         | zstd("paxledger/backup/2\n" { proof:str }+ { messages:str }*)
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/os/input_file.hpp"
#include "base/result.hpp"
#include "client/transport/spool.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/leases/leases.hpp"
#include "core/kv/tree/tree.hpp"
#include "core/ledger/signed_note.hpp"
#include "operations/backup/files/message_search.hpp"
#include "operations/backup/observer.hpp"

namespace paxledger::backup {

struct BackupSummary {
  ledger::Checkpoint checkpoint;
  std::uint64_t keys = 0;  // without system keys

  Revision revision;  // of the newest change
  kv::Origin origin;
  std::map<LeaseId, kv::Lease> leases;
  ClusterTime time;
  bool is_secured = false;  // See shows_secured_cluster().

  kv::Tree topics;  // the entries that describes_messages() selects
  MessageCensus messages;
};

// Tells whether only a secured cluster makes this key: a user, present or removed, or the list of
// nodes. A secured cluster without any of them admits only those who can read its files.
[[nodiscard]] bool shows_secured_cluster(std::string_view key);

using EntryVisitor = std::function<Result<void>(const kv::Entry&)>;
using PageVisitor = std::function<Result<void>(std::string_view proof)>;
// Takes the bytes of one SignedMessages.
using RecordSink = std::function<Result<void>(std::string_view record)>;
// Passes the messages of a state to the sink. It gets BackupSummary::topics.
using MessageSupplier = std::function<Result<void>(const kv::Tree& topics, const RecordSink&)>;

[[nodiscard]] Error invalid_backup(const std::string& problem);
// Reads a cluster.pub. Returns nothing if `keys_file` is empty.
[[nodiscard]] Result<std::optional<ledger::ClusterKeys>> read_optional_keys(
    const std::string& keys_file);

// Checks that pages are the proofs of one whole state.
class PageChecker {
 public:
  PageChecker(std::optional<ledger::ClusterKeys> keys, EntryVisitor visit)
      : keys_(std::move(keys)), visit_(std::move(visit)) {}

  Result<void> add(std::string_view bytes);

  // Precondition: a page was added.
  [[nodiscard]] bool is_complete() const { return from_.empty(); }
  [[nodiscard]] const BackupSummary& summary() const { return summary_; }

 private:
  std::optional<ledger::ClusterKeys> keys_;
  EntryVisitor visit_;
  BackupSummary summary_;
  std::string from_;  // of the next page
};

// Replaces `file`, atomically and durably, by one that only its owner can read. `write` gets the
// path of that one, and fills and syncs it. Errors: io, those of `write`.
[[nodiscard]] Result<void> replace_backup(
    const std::filesystem::path& file,
    const std::function<Result<void>(const std::string&)>& write);

// Replaces a file once the new one was read back, or writes to a stream. Errors: io, unverified
// (the proofs of `pages` are not those of a whole state), configuration (the state is older than
// `replaced`, the revision of the backup that `file` has now); those of `supply`. Without `supply`,
// the file has no messages.
[[nodiscard]] Result<BackupSummary> write_backup(const std::filesystem::path& file,
                                                 client::Spool& pages, const Observer& observer,
                                                 Revision replaced = {},
                                                 const MessageSupplier& supply = {});

// Tells whether a file with these first bytes is a backup.
[[nodiscard]] bool is_backup(std::string_view start);

// Verifies a backup; its signatures only if `keys` are given. Calls `visit` for each entry of a
// verified page. Messages that no majority of the keys has signed count as absent. The caller must
// look at BackupSummary::messages: missing ones are no error. Errors: io, unverified, those of the
// visitors.
[[nodiscard]] Result<BackupSummary> read_backup(os::InputFile& file,
                                                const std::optional<ledger::ClusterKeys>& keys,
                                                const Observer& observer,
                                                const EntryVisitor& visit = {},
                                                const PageVisitor& visit_page = {},
                                                const RecordSink& visit_messages = {});
// Reads only the pages, and checks no signature. Errors: the same.
[[nodiscard]] Result<BackupSummary> read_backup_pages(os::InputFile& file, const Observer& observer,
                                                      const EntryVisitor& visit);

}  // namespace paxledger::backup
