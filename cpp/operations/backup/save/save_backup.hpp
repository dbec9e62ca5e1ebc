// Saves a cluster to a file or a folder. `paxledger backup` and Python's `backup` both run this.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "operations/backup/save/backup_folder.hpp"

namespace paxledger::backup {

struct BackupRequest {
  std::string path;
  bool with_history = false;
  Rotation rotation;  // requires `with_history`
};

// A request whose path can take the backup.
struct Destination {
  BackupRequest request;
  FileKind earlier = FileKind::empty;  // The file is of this kind now.
};

// Checks the path, and creates it if it must be a folder. It needs no cluster. It refuses a
// file that is no backup, and one with history unless the request continues that.
// Errors: configuration, io.
[[nodiscard]] Result<Destination> prepare_destination(const BackupRequest& request);

// Invariant: it has `history` if the request asked for that, and otherwise `state`.
struct SavedBackup {
  std::string file;
  std::optional<BackupSummary> state;
  std::optional<HistoryBackup> history;
  std::uint64_t new_blocks = 0;
  std::vector<std::string> lacks;    // Each sentence names a part that could not be saved.
  std::vector<std::string> removed;  // The rotation has removed the files with these names.
  // The backup continues the checkpoint that the verifier remembered.
  bool is_history_checked = true;

  [[nodiscard]] bool is_complete() const { return lacks.empty(); }
};

// Writes the backup, and tells the nodes if it is complete. A result that is not complete has a
// usable file, but the caller must not report it as a success.
// Errors: pruned, if the file cannot be continued; configuration, if it is no earlier backup of
// this cluster; shutting_down, if the observer cancels; unverified; io; those of calls.
[[nodiscard]] Result<SavedBackup> save_backup(const Nodes& nodes,
                                              std::shared_ptr<client::Verifier> verifier,
                                              const Destination& destination,
                                              const Observer& observer);

}  // namespace paxledger::backup
