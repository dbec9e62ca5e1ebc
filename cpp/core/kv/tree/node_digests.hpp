// Computes the digests of a group of tree nodes together, which some processors do much faster
// (core/ledger/sha256_lanes.hpp).
#pragma once

#include <span>
#include <vector>

#include "core/kv/tree/tree_node.hpp"

namespace paxledger::kv {

// Returns TreeNode::compute_digest() of each node. Precondition: no child of theirs needs hashing.
[[nodiscard]] std::vector<Digest> compute_digests(std::span<const TreeNode* const> nodes);

}  // namespace paxledger::kv
