// backup --history: adds the blocks that a file lacks.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "cli/connection.hpp"
#include "cli/history/file_kind.hpp"
#include "cli/recovery/history_backup.hpp"

namespace paxledger::cli {

struct ContinuedBackup {
  HistoryBackup backup;
  std::uint64_t new_blocks = 0;
};

// Begins the file, continues it in place, or replaces a backup without history by one that begins
// with its state. After an error the file has what it had. `check` gets the height of the new
// checkpoint. Errors: unverified; pruned, if no node has the next block; io; those of calls.
[[nodiscard]] Result<ContinuedBackup> continue_backup(
    Connection& connection, const std::shared_ptr<client::Verifier>& verifier,
    const std::string& path, FileKind earlier, const std::function<Result<void>(Height)>& check);

[[nodiscard]] const char* signatures_text(bool are_checked);
[[nodiscard]] Json history_backup_json(const HistoryBackup& backup, bool signatures_checked);
[[nodiscard]] std::string history_backup_text(const HistoryBackup& backup, bool signatures_checked);

[[nodiscard]] Result<ExitCode> verify_history_backup(const CommonOptions& options,
                                                     net::InputFile& file,
                                                     const std::string& keys_file);

}  // namespace paxledger::cli
