// backup --history: adds the blocks that a file lacks.
#pragma once

#include <string>
#include <vector>

#include "operations/backup/files/file_kind.hpp"
#include "operations/backup/files/history_backup.hpp"
#include "operations/backup/save/backup_source.hpp"

namespace paxledger::backup {

struct ContinuedBackup {
  HistoryBackup backup;
  std::uint64_t new_blocks = 0;
  std::string file;
  std::vector<std::string> lacks;    // one sentence for each part that could not be saved
  std::vector<std::string> removed;  // the names of old files in its folder
};

// Begins the file, continues it in place, or replaces a backup without history by one that begins
// with its state. After an error the file has what it had. A new file may lack history.
// Errors: pruned, if only a new file can follow; not_found, if no node can read the next block;
// timeout, if no node answers; unverified; io; those of calls.
[[nodiscard]] Result<ContinuedBackup> continue_backup(BackupSource& source, const std::string& path,
                                                      FileKind earlier);
// Tells whether it is one of the first two errors.
[[nodiscard]] bool needs_new_file(const Error& error);

// Verifies a file, but not its signatures. Errors: those of read_history_backup().
[[nodiscard]] Result<HistoryBackup> read_history_file(const std::string& path,
                                                      const Observer& observer);

}  // namespace paxledger::backup
