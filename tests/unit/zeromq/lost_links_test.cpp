#include "servers/zeromq/sockets/lost_links.hpp"

#include <gtest/gtest.h>

#include "network/net/polling/descriptors.hpp"

namespace paxledger::zeromq {
namespace {

TEST(LostLinks, LetsSilentConnectionsKeepAnEighthOfTheDescriptors) {
  net::Loop loop;
  LostLinks links(loop);
  const std::uint64_t first = links.draw_ticket();
  for (int drawn = 1; drawn < net::descriptor_limit() / 8; ++drawn) {
    std::ignore = links.draw_ticket();
  }
  EXPECT_FALSE(links.has_expired(first));
  const std::uint64_t last = links.draw_ticket();
  EXPECT_TRUE(links.has_expired(first));
  EXPECT_FALSE(links.has_expired(last));
}

}  // namespace
}  // namespace paxledger::zeromq
