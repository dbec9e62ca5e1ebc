// Answers questions about a file of `backup --history`, by applying its blocks. That takes as much
// memory as the data and the answer.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/os/input_file.hpp"
#include "core/kv/changes/diff.hpp"
#include "operations/backup/files/history_backup.hpp"

namespace paxledger::backup {

// Errors of the questions: those of read_history_backup(); pruned, for a moment before the backup
// begins; bad_request, for a revision after its end. A later time fails too, except in
// query_backup(), whose answer changes nothing: that takes the end, with a warning.
// A damaged file answers, with a warning, only if each moment is named and is in its intact part.

[[nodiscard]] Error before_backup(Revision floor);

struct BackupState {
  HistoryBackup backup;
  Revision revision;
  kv::Tree tree;
  kv::Origin origin;
  std::map<LeaseId, kv::Lease> leases;
  ClusterTime time;
  bool is_secured = false;  // at the end of the backup
};
// Returns the state at a moment, without the users that were removed later (accounts_at.hpp).
// Precondition: `file` is kept, and nothing was read from it.
[[nodiscard]] Result<BackupState> state_in_backup(os::InputFile& file,
                                                  const std::optional<ledger::ClusterKeys>& keys,
                                                  const kv::Moment& moment,
                                                  const Observer& observer);

struct BackupRange {
  Revision since;
  Revision until;
  kv::Tree tree;                  // has the keys of the range as they were at `until`
  std::set<std::string> changed;  // the keys of the range that were written after `since`
};
// Uses the range and the moments of the query. A time `since` may be before the backup begins. It
// fails with pruned if a restore was still copying the keys. The precondition is the same as above.
[[nodiscard]] Result<BackupRange> range_in_backup(os::InputFile& file,
                                                  const std::optional<ledger::ClusterKeys>& keys,
                                                  const kv::DiffQuery& query,
                                                  const Observer& observer);

struct BackupAnswer {
  HistoryBackup backup;
  Revision since;
  Revision until;
  std::vector<kv::Difference> rows;  // Each has its `before`, also with `every_change`.
  bool is_complete = true;           // The backup reaches back as far as the question.
  // The backup lacks the values before these changes. Each is a revision and a key.
  std::set<std::pair<Revision, std::string>> lost;
};

// Returns the name of the node that the history records as this user, or else `user` itself.
using NodeNamer = std::function<std::string(const std::string& user)>;

// Answers as a node does. With `every_change`, `since` may be before the backup begins. It uses
// `name_node`, which may be empty, if the backup has no list of nodes. The precondition is that of
// state_in_backup().
[[nodiscard]] Result<BackupAnswer> query_backup(os::InputFile& file,
                                                const std::optional<ledger::ClusterKeys>& keys,
                                                const kv::DiffQuery& query,
                                                const Observer& observer,
                                                const NodeNamer& name_node = {});

}  // namespace paxledger::backup
