#include "core/kv/tree/node_digests.hpp"

#include <gtest/gtest.h>

#include "base/prng.hpp"

namespace paxledger::kv {
namespace {

NodePointer random_hashed_leaf(Prng& prng) {
  const std::string key(prng.between(1, 140), 'k');
  const std::string value(prng.below(700), static_cast<char>(prng.below(128)));
  const LeaseId lease = prng.chance(1, 4) ? LeaseId(prng.between(1, 99)) : kNoLease;
  NodePointer leaf = TreeNode::make_leaf({key, value, Revision(1), Revision(2), 3, lease});
  if (leaf->stores_digest()) leaf->store_digest(leaf->compute_digest());
  return leaf;
}

TEST(NodeDigests, AreTheSameInAGroupAsAlone) {
  Prng prng(Seed{1});
  std::vector<NodePointer> owners;
  std::vector<const TreeNode*> group;
  std::vector<Digest> alone;
  for (std::uint16_t size = 0; size < 100; ++size) {
    EXPECT_EQ(compute_digests(group), alone);
    NodePointer node = random_hashed_leaf(prng);
    if (prng.chance(2, 3)) node = TreeNode::make_inner(size, node, random_hashed_leaf(prng));
    group.push_back(node.get());
    alone.push_back(node->compute_digest());
    owners.push_back(std::move(node));
  }
}

}  // namespace
}  // namespace paxledger::kv
