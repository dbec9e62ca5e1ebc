// Answers questions about a file of `backup --history`, by applying its blocks. That takes as much
// memory as the data and the answer.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/recovery/history_backup.hpp"
#include "cli/terminal.hpp"
#include "kv/changes/diff.hpp"

namespace paxledger::cli {

// Errors of the questions: those of read_history_backup(); pruned, for a moment before the backup
// begins; bad_request, for a revision after its end. A later time is its end, with a warning.

[[nodiscard]] Error before_backup(Revision floor);

struct BackupState {
  HistoryBackup backup;
  Revision revision;
  kv::Tree tree;
  kv::Origin origin;
  std::map<LeaseId, kv::Lease> leases;
};
// Precondition: `file` is kept, and nothing was read from it.
[[nodiscard]] Result<BackupState> state_in_backup(net::InputFile& file,
                                                  const std::optional<ledger::ClusterKeys>& keys,
                                                  const kv::Moment& moment);

struct BackupAnswer {
  HistoryBackup backup;
  Revision since;
  Revision until;
  std::vector<kv::Difference> rows;  // also with `every_change`, each has its `before`
  bool is_complete = true;           // or older changes were asked for than it has
  // The backup lacks the values before these changes. Each is a revision and a key.
  std::set<std::pair<Revision, std::string>> lost;
};
// As a node answers it. With `every_change`, `since` may be before the backup begins.
[[nodiscard]] Result<BackupAnswer> ask_backup(const CommonOptions& options, const std::string& path,
                                              const std::string& keys_file,
                                              const kv::DiffQuery& query);

}  // namespace paxledger::cli
