// Lets running nodes verify their files, and compares their chains and their histories.
#pragma once

#include <vector>

#include "operations/admin/connection.hpp"
#include "operations/verify/verified_chain.hpp"

namespace paxledger::verify {

struct NodeCheck {
  bool applies_blocks = false;  // also derive outcomes and histories here, and compare them
  bool asks_first = false;      // A node must answer `status` in time before it is asked to verify.
  admin::Progress progress;
};

// Returns a chain for each endpoint. Errors: those of reading a block for the comparison.
[[nodiscard]] Result<std::vector<VerifiedChain>> verify_nodes(
    admin::Connection& connection, const std::vector<std::size_t>& endpoints,
    const NodeCheck& check);

}  // namespace paxledger::verify
