// Tells a cluster from an earlier one of the same name, whose data was lost.
#pragma once

#include <string_view>

#include "operations/backup/save/backup_source.hpp"

namespace paxledger::backup {

// Continues "FILE is".
inline constexpr std::string_view kOfAnotherLedger =
    "a backup that this cluster's ledger does not continue, as after a loss of its data";

// Tells whether the cluster's ledger continues a backup that ends with the block `head` at
// `height`. If no node has kept that block, one of today's keys must have signed the backup's
// `note`.
[[nodiscard]] bool is_same_ledger(const BackupSource& source, Height height, const Digest& head,
                                  std::string_view note);

}  // namespace paxledger::backup
