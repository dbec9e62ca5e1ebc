#include "servers/node/resources.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <string>

namespace paxledger::node {
namespace {

TEST(Resources, FollowWhatTheProcessUses) {
  const Resources before = read_resources("/");
  const std::ifstream file("/dev/null");
  const std::string memory(64 << 20, 'x');
  const Resources after = read_resources("/");
  EXPECT_EQ(after.open_descriptors, before.open_descriptors + 1);
  EXPECT_GT(after.memory_bytes, before.memory_bytes + memory.size() / 2);
  EXPECT_GT(after.descriptors_max, after.open_descriptors);
  EXPECT_GT(after.disk_free_bytes, 0u);
}

TEST(Resources, OfAMissingDirectoryHaveNoFreeDisk) {
  EXPECT_EQ(read_resources("/missing").disk_free_bytes, 0u);
}

}  // namespace
}  // namespace paxledger::node
