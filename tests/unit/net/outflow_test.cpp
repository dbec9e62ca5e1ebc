#include "network/net/peers/outflow.hpp"

#include <gtest/gtest.h>

namespace paxledger::net {
namespace {

using std::chrono::milliseconds;

Instant after(int ms) {
  return Instant() + std::chrono::hours(1) + milliseconds(ms);
}

// A link that always has 100 kB to send, and carries 100 bytes in a millisecond.
TcpState slow_link_after(int ms) {
  return {.unacknowledged_bytes = 100'000,
          .bytes_acknowledged = 100 * static_cast<std::uint64_t>(ms)};
}

bool is_busy_after(int sending_ms, int idle_ms, const std::optional<TcpState>& idle = TcpState()) {
  Outflow outflow;
  for (const int ms : {0, sending_ms}) {
    EXPECT_TRUE(outflow.sample(slow_link_after(ms), 0, after(ms)).sending);
  }
  return outflow.sample(idle, 0, after(sending_ms + idle_ms)).sending;
}

TEST(Outflow, LeavesThePeerTimeToWriteWhatWasSlowToSend) {
  EXPECT_TRUE(is_busy_after(3000, 900));
  EXPECT_FALSE(is_busy_after(3000, 1000));
  EXPECT_FALSE(is_busy_after(20, 20));
  EXPECT_FALSE(is_busy_after(3000, 10, std::nullopt));
}

TEST(Outflow, TellsThatOldDataHasArrivedOnALinkThatStaysBusy) {
  Outflow outflow;
  Outflow::State state;
  for (int ms = 0; ms <= 10'000; ms += 50) {
    state = outflow.sample(slow_link_after(ms), 50'000, after(ms));
    ASSERT_TRUE(state.sending);
    // Data waits for 1.5 s here. A smaller age would cause copies of what is on its way.
    ASSERT_GE(state.backlog_age, milliseconds(std::min(ms, 1500)));
  }
  EXPECT_LE(state.backlog_age, milliseconds(3000));
}

TEST(Outflow, ALinkOnWhichNoByteArrivesIsStuckAndNotSending) {
  for (const std::uint64_t waiting : {2000U, 100'000U}) {
    Outflow outflow;
    const TcpState tcp{.unacknowledged_bytes = waiting, .round_trip = milliseconds(100)};
    EXPECT_FALSE(outflow.sample(tcp, 0, after(0)).stuck);
    EXPECT_FALSE(outflow.sample(tcp, 0, after(600)).stuck);
    const Outflow::State state = outflow.sample(tcp, 0, after(601));
    EXPECT_TRUE(state.stuck);
    EXPECT_FALSE(state.sending);
    EXPECT_FALSE(outflow.sample(slow_link_after(1), 0, after(700)).stuck);
  }
}

TEST(Outflow, APeerThatDoesNotReadIsNoStuckLink) {
  Outflow outflow;
  const TcpState tcp{.unacknowledged_bytes = 100'000, .window_closed = true};
  for (const int ms : {0, 5000}) EXPECT_TRUE(outflow.sample(tcp, 0, after(ms)).sending);
}

}  // namespace
}  // namespace paxledger::net
