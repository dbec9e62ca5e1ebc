// status --wait: the moment at which a rolling restart may go on to the next node.
#pragma once

#include "tools/cli/connection.hpp"

namespace paxledger::cli {

// Waits until every voter is ready and votes.
// Errors: no_quorum, with what was missing when the time ended.
[[nodiscard]] Result<void> await_voters(Connection& connection, Duration timeout);

}  // namespace paxledger::cli
