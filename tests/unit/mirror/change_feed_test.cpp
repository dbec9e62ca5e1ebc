#include "servers/mirror/change_feed.hpp"

#include <gtest/gtest.h>

namespace paxledger::mirror {
namespace {

TEST(ChangeFeed, KnowsTheVersionsThatCanLoseDeletes) {
  for (const char* version : {"3.5.0", "3.5.9", "3.5.17", "3.5.13-k3s1", "3.5.x"}) {
    EXPECT_TRUE(can_lose_deletes(version)) << version;
  }
  for (const char* version : {"3.5.18", "3.5.21-k3s1", "3.5.100", "3.6.0", "3.50.1"}) {
    EXPECT_FALSE(can_lose_deletes(version)) << version;
  }
}

}  // namespace
}  // namespace paxledger::mirror
