// backup --keep: continues the newest file of a folder, begins new ones, and removes old ones.
//
//   name := cluster:hex[16] "-" number:digit[8] "-" began:"20260201T120000Z" [ ".incomplete" ]
//           ".backup" [ ".damaged" ]
//
// Invariants:
//  1. A file is removed only by a run that has just verified `keep` newer, complete files of its
//     cluster, and has continued the newest.
//  2. Files of other names or other clusters stay.
//  3. The numbers give the order, so a wrong clock removes no newer file.
//  4. A damaged file is renamed, and never removed. The run that begins its successor reports it.
#pragma once

#include <chrono>
#include <filesystem>

#include "operations/backup/save/continue_backup.hpp"

namespace paxledger::backup {

struct Rotation {
  unsigned keep = 0;  // 0: the backup is one file, not a folder
  Duration new_after = std::chrono::days(7);
};

// Creates the folder, but not its parent. Errors: configuration, io.
[[nodiscard]] Result<void> prepare_backup_folder(const std::filesystem::path& folder);

// Errors: io, those of continue_backup() for a new file.
[[nodiscard]] Result<ContinuedBackup> back_up_into_folder(BackupSource& source,
                                                          const std::filesystem::path& folder,
                                                          const Rotation& rotation);

}  // namespace paxledger::backup
