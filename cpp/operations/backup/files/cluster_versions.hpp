// Keeps a program from applying commands that it does not know.
//
// A replay skips such commands, and would end in a wrong state without an error. So it stops at a
// cluster version above its own. Release 0.3.0 lacks that check, and only the version of a file
// stops it.
#pragma once

#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::backup {

// Tells whether the block has a command that cluster version 3 lacks. The other commands have the
// same effect in version 4.
[[nodiscard]] bool exceeds_cluster_version_3(const ledger::Block& block);

// Errors: configuration, if this program does not know the version.
[[nodiscard]] Result<void> check_cluster_version(Version version);

}  // namespace paxledger::backup
