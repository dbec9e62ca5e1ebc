// Keeps a program from applying commands that it does not know.
//
// A replay skips such commands, and would end in a wrong state without an error. So it stops at a
// cluster version above its own.
#pragma once

#include "base/ids.hpp"
#include "base/result.hpp"

namespace paxledger::backup {

// Errors: configuration, if this program does not know the version.
[[nodiscard]] Result<void> check_cluster_version(Version version);

}  // namespace paxledger::backup
