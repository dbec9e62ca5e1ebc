// Opens the history while a node starts.
#pragma once

#include <optional>
#include <string>

#include "core/engine/state/applied_state.hpp"
#include "disk/history/store.hpp"
#include "disk/storage/directory.hpp"

namespace paxledger::upkeep {

// Cuts the history back to the snapshot that the start uses, and adds the blocks after it.
class HistoryRecovery {
 public:
  HistoryRecovery(storage::Disk& disk, storage::DirectoryPaths paths,
                  std::size_t table_changes = history::Store::kTableChanges)
      : disk_(disk), paths_(std::move(paths)), table_changes_(table_changes) {}

  // Call it for each block that the start applies.
  void add(const ledger::Block& block, kv::BlockRecord record);
  // `state` has applied all of them. Errors: io.
  Result<history::Store> finish(const engine::AppliedState& state);

 private:
  Result<history::Store> open(history::Store::Head head);

  storage::Disk& disk_;
  storage::DirectoryPaths paths_;
  std::size_t table_changes_;
  std::optional<Result<history::Store>> store_;
};

}  // namespace paxledger::upkeep
