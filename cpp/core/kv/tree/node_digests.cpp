#include "core/kv/tree/node_digests.hpp"

#include <algorithm>
#include <string>

#include "core/ledger/sha256_lanes.hpp"

namespace paxledger::kv {
namespace {

// Hashes `count` inputs, of which `append(bytes, index)` writes one after the other.
std::vector<Digest> hash_appended(char domain, std::size_t count, const auto& append) {
  constexpr std::size_t kUsualInputBytes = 96;
  std::string bytes;
  bytes.reserve(count * kUsualInputBytes);
  std::vector<std::size_t> bounds(count + 1);
  for (std::size_t i = 0; i < count; ++i) {
    append(bytes, i);
    bounds[i + 1] = bytes.size();
  }
  std::vector<std::string_view> inputs(count);
  for (std::size_t i = 0; i < count; ++i) {
    inputs[i] = std::string_view(bytes).substr(bounds[i], bounds[i + 1] - bounds[i]);
  }
  std::vector<Digest> digests(count);
  ledger::hash_each(domain, inputs, digests);
  return digests;
}

std::vector<Digest> digests_of_leaves(const std::vector<Entry>& entries) {
  std::vector<std::string_view> plain_values;
  plain_values.reserve(entries.size());
  for (const Entry& entry : entries) {
    if (entry.lease == kNoLease) plain_values.push_back(entry.value);
  }
  std::vector<Digest> plain_digests(plain_values.size());
  ledger::hash_each(std::nullopt, plain_values, plain_digests);

  auto next_plain = plain_digests.begin();
  return hash_appended(kLeafDomain, entries.size(), [&](std::string& bytes, std::size_t i) {
    const Digest value = entries[i].lease == kNoLease ? *next_plain++ : value_digest(entries[i]);
    append_entry_head(bytes, entries[i]);
    bytes += value.view();
  });
}

std::vector<Digest> digests_of_inner_nodes(const std::vector<const TreeNode*>& nodes) {
  std::vector<Entry> small_leaves;
  small_leaves.reserve(2 * nodes.size());
  for (const TreeNode* node : nodes) {
    for (const std::size_t side : {0U, 1U}) {
      if (!node->child(side)->stores_digest()) small_leaves.push_back(node->child(side)->entry());
    }
  }
  const std::vector<Digest> small_digests = digests_of_leaves(small_leaves);

  auto next_small = small_digests.begin();
  return hash_appended(kInnerDomain, nodes.size(), [&](std::string& bytes, std::size_t i) {
    append_le(bytes, nodes[i]->position());
    for (const std::size_t side : {0U, 1U}) {
      const NodePointer& child = nodes[i]->child(side);
      const Digest digest = child->stores_digest() ? child->digest() : *next_small++;
      bytes += digest.view();
    }
  });
}

}  // namespace

std::vector<Digest> compute_digests(std::span<const TreeNode* const> nodes) {
  constexpr std::size_t kGroupNodesMin = 4;
  std::vector<Digest> digests(nodes.size());
  if (nodes.size() < kGroupNodesMin) {
    std::ranges::transform(nodes, digests.begin(), &TreeNode::compute_digest);
    return digests;
  }

  std::vector<Entry> leaves;
  std::vector<const TreeNode*> inner_nodes;
  inner_nodes.reserve(nodes.size());
  for (const TreeNode* node : nodes) {
    if (node->is_leaf()) {
      leaves.push_back(node->entry());
    } else {
      inner_nodes.push_back(node);
    }
  }
  const std::vector<Digest> of_leaves = digests_of_leaves(leaves);
  const std::vector<Digest> of_inner_nodes = digests_of_inner_nodes(inner_nodes);
  auto next_leaf = of_leaves.begin();
  auto next_inner = of_inner_nodes.begin();
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    digests[i] = nodes[i]->is_leaf() ? *next_leaf++ : *next_inner++;
  }
  return digests;
}

}  // namespace paxledger::kv
