// Verifies and compares the data directories of nodes that do not run.
#pragma once

#include <string>
#include <vector>

#include "operations/admin/connection.hpp"
#include "operations/verify/verified_chain.hpp"

namespace paxledger::verify {

// `root` is the directory of one node, or has those of several. Errors: those of compare_chains().
[[nodiscard]] Result<std::vector<VerifiedChain>> verify_directories(
    const std::string& root, const admin::Progress& progress);

}  // namespace paxledger::verify
