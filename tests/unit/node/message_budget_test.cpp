#include "servers/node/storage/message_budget.hpp"

#include <gtest/gtest.h>

namespace paxledger::node {
namespace {

TEST(MessageBudget, IsAQuarterOfANodesSpaceAboveTheReserveUnlessItIsNamed) {
  constexpr std::uint64_t kGibibyte = std::uint64_t{1} << 30;
  config::Configuration configuration;
  const SharedDisk disk{
      .capacity_bytes = 1000 * kGibibyte, .usable_bytes = 64 * kGibibyte, .nodes = 3};
  EXPECT_EQ(message_budget(configuration, disk), 5 * kGibibyte);
  EXPECT_EQ(message_budget(configuration, {1000 * kGibibyte, kGibibyte}), kGibibyte / 4);
  constexpr std::uint64_t kMebibyte = 1 << 20;
  EXPECT_EQ(message_budget(configuration, {200 * kMebibyte, 200 * kMebibyte}), 80 * kMebibyte);
  configuration.service.message_bytes = 1 << 20;
  EXPECT_EQ(message_budget(configuration, disk), 1U << 20);
}

}  // namespace
}  // namespace paxledger::node
