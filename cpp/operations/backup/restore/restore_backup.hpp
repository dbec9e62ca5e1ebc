// Creates a cluster from a backup of either format.
//
// Opening a backup verifies all of it. So nothing changes before the data is known to be good.
// A damaged file with history can be opened only at a named moment before the damage.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/os/input_file.hpp"
#include "core/kv/changes/moment.hpp"
#include "operations/backup/files/backup_file.hpp"
#include "operations/backup/restore/new_cluster.hpp"
#include "operations/backup/restore/restore_choice.hpp"
#include "operations/local_cluster/local_cluster.hpp"

namespace paxledger::backup {

// Checks that a restore overwrites nothing. Errors: configuration, bad_request (a node of this
// machine runs or has data).
[[nodiscard]] Result<void> check_unused(const local_cluster::LocalCluster& cluster);

// The verified content of a backup.
struct RestoreSource {
  BackupSummary summary;
  std::function<Result<void>(const EntryVisitor&)> visit;
  EarlierMessages messages;
  std::optional<Revision> at;  // With a history, the data is that of this revision.
};

// Preconditions of both: `file` is kept, nothing was read from it, and it outlives the result.
// Errors: those of read_backup() and of state_in_backup().
[[nodiscard]] Result<RestoreSource> open_plain_backup(
    os::InputFile& file, const std::optional<ledger::ClusterKeys>& keys, const Observer& observer);
[[nodiscard]] Result<RestoreSource> open_history_backup(
    os::InputFile& file, const std::optional<ledger::ClusterKeys>& keys, const kv::Moment& moment,
    const Observer& observer);

// Passes each entry that a new cluster gets to `put`. Returns how many keys it has left out
// because their leases end.
[[nodiscard]] Result<std::uint64_t> copy_restored_entries(const RestoreSource& source,
                                                          const EarlierData::Put& put);

struct RestoredBackup {
  std::string cluster;
  std::uint64_t leased_keys_left_out = 0;
};

// Precondition: check_unused() has passed. Errors: those of check_stays_protected(), of
// EarlierMessages::check_complete() and of create_cluster().
[[nodiscard]] Result<RestoredBackup> restore_backup(const config::Configuration& configuration,
                                                    const RestoreSource& source,
                                                    const RestoreChoice& choice,
                                                    const Observer& observer);

}  // namespace paxledger::backup
