#include "network/net/peers/outflow.hpp"

#include <gtest/gtest.h>

namespace paxledger::net {
namespace {

bool is_busy_after(int sending_ms, int idle_ms, const std::optional<TcpState>& idle = TcpState()) {
  const auto at = [](int ms) { return Instant() + std::chrono::milliseconds(ms); };
  Outflow outflow;
  for (const int ms : {0, sending_ms}) {
    EXPECT_TRUE(outflow.is_sending(TcpState{.unacknowledged_bytes = 100'000}, at(ms)));
  }
  return outflow.is_sending(idle, at(sending_ms + idle_ms));
}

TEST(Outflow, LeavesThePeerTimeToWriteWhatWasSlowToSend) {
  EXPECT_TRUE(is_busy_after(3000, 900));
  EXPECT_FALSE(is_busy_after(3000, 1000));
  EXPECT_FALSE(is_busy_after(20, 20));
  EXPECT_FALSE(is_busy_after(3000, 10, std::nullopt));
}

}  // namespace
}  // namespace paxledger::net
