#include "servers/node/service/pulses.hpp"

#include <gtest/gtest.h>

namespace paxledger::node {
namespace {

using namespace std::chrono_literals;

Pulses::Subscription subscription(std::uint64_t connection) {
  return {.connection = net::ConnectionId(connection), .interval = 1700ms, .until = Instant(17s)};
}

TEST(Pulses, AreSpreadOverTheIntervalAndEndWithTheBudget) {
  Pulses pulses;
  for (std::uint64_t i = 0; i < 170; ++i) ASSERT_TRUE(pulses.subscribe(subscription(i), Instant()));
  std::map<net::ConnectionId, Instant> last;
  for (Instant now(100ms); now <= Instant(17s); now = now + 100ms) {
    ASSERT_TRUE(pulses.subscribe(subscription(3), now)) << "a renewal changes no time";
    const auto due = pulses.take_due(now);
    ASSERT_EQ(due.size(), 10U);
    for (const auto& each : due) ASSERT_LE(now - std::exchange(last[each.connection], now), 1700ms);
  }
  EXPECT_TRUE(pulses.take_due(Instant(20s)).empty());
  EXPECT_EQ(pulses.next_due(), Instant::never());
}

TEST(Pulses, AreBounded) {
  Pulses pulses;
  std::uint64_t next = 0;
  while (pulses.subscribe(subscription(next), Instant())) ++next;
  EXPECT_EQ(next, Pulses::kSubscriptionsMax);
  EXPECT_TRUE(pulses.subscribe(subscription(0), Instant()));
  pulses.cancel(net::ConnectionId(0));
  EXPECT_TRUE(pulses.subscribe(subscription(next), Instant()));
}

}  // namespace
}  // namespace paxledger::node
