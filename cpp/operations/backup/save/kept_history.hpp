// Copies the history that the nodes keep from before the first state of a backup.
#pragma once

#include <string>
#include <vector>

#include "operations/backup/files/history_backup.hpp"
#include "operations/backup/save/backup_source.hpp"

namespace paxledger::backup {

// Adds the changes up to `until` as ranges. Returns a sentence for each part that a node should
// keep, and that none can read. Errors: those of the writer.
[[nodiscard]] Result<std::vector<std::string>> save_kept_history(BackupSource& source,
                                                                 Revision until,
                                                                 HistoryBackupWriter& writer);

}  // namespace paxledger::backup
