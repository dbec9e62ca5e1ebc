// backup --history: adds the blocks that a file lacks.
#pragma once

#include <string>
#include <vector>

#include "cli/history/file_kind.hpp"
#include "cli/recovery/backup_source.hpp"
#include "cli/recovery/history_backup.hpp"

namespace paxledger::cli {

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
// unverified; io; those of calls.
[[nodiscard]] Result<ContinuedBackup> continue_backup(BackupSource& source, const std::string& path,
                                                      FileKind earlier);
// Tells whether it is one of the first two errors.
[[nodiscard]] bool needs_new_file(const Error& error);

// Does not check the signatures. Errors: those of read_history_backup().
[[nodiscard]] Result<HistoryBackup> read_history_file(const std::string& path);

[[nodiscard]] const char* signatures_text(bool are_checked);
[[nodiscard]] Json history_backup_json(const HistoryBackup& backup, bool signatures_checked);
[[nodiscard]] std::string history_backup_text(const HistoryBackup& backup, bool signatures_checked);

[[nodiscard]] Result<ExitCode> verify_history_backup(const CommonOptions& options,
                                                     net::InputFile& file,
                                                     const std::string& keys_file);

}  // namespace paxledger::cli
