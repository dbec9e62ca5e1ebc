// Copies the history that the nodes keep from before the first state of a backup.
#pragma once

#include <string>
#include <vector>

#include "cli/recovery/backup_source.hpp"
#include "cli/recovery/history_backup.hpp"

namespace paxledger::cli {

// Adds the changes up to `until` as stretches. Returns a sentence for each part that a node should
// keep, and that none can read. Errors: those of the writer.
[[nodiscard]] Result<std::vector<std::string>> save_kept_history(BackupSource& source,
                                                                 Revision until,
                                                                 HistoryBackupWriter& writer);

}  // namespace paxledger::cli
