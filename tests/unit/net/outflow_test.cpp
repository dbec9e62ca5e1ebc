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

bool is_busy_after(int sending_ms, int idle_ms, bool stays_connected = true) {
  Outflow outflow;
  for (const int ms : {0, sending_ms}) {
    EXPECT_TRUE(outflow.sample(slow_link_after(ms), after(ms)).sending);
  }
  std::optional<TcpState> idle;
  if (stays_connected) idle = TcpState{.bytes_acknowledged = 1'000'000};
  return outflow.sample(idle, after(sending_ms + idle_ms)).sending;
}

TEST(Outflow, LeavesThePeerTimeToWriteWhatWasSlowToSend) {
  EXPECT_TRUE(is_busy_after(3000, 900));
  EXPECT_FALSE(is_busy_after(3000, 1000));
  EXPECT_FALSE(is_busy_after(20, 20));
  EXPECT_FALSE(is_busy_after(3000, 10, false));
}

TEST(Outflow, TellsThatOldDataHasArrivedOnALinkThatStaysBusy) {
  Outflow outflow;
  Outflow::State state;
  outflow.on_sent(145'000);  // The kernel has only a part of it.
  for (int ms = 0; ms <= 10'000; ms += 50) {
    outflow.on_sent(5000);
    state = outflow.sample(slow_link_after(ms), after(ms));
    ASSERT_TRUE(state.sending);
    // Data waits for 1.5 s here. A smaller age would cause copies of what is on its way.
    ASSERT_GE(state.backlog_age, milliseconds(std::min(ms, 1500)));
  }
  EXPECT_LE(state.backlog_age, milliseconds(3100));
}

TEST(Outflow, APacketThatTheKernelHasNotSeenYetIsOnItsWay) {
  Outflow outflow;
  for (const int ms : {0, 50}) EXPECT_FALSE(outflow.sample(TcpState(), after(ms)).sending);
  outflow.on_sent(1'000'000);
  const Outflow::State state = outflow.sample(TcpState(), after(100));
  EXPECT_TRUE(state.sending);
  EXPECT_EQ(state.backlog_age, milliseconds(100))
      << "its message may be older than the last sample";
}

TEST(Outflow, ALinkOnWhichNoByteArrivesIsStuckAndNotSending) {
  for (const std::uint64_t waiting : {2000U, 100'000U}) {
    Outflow outflow;
    const TcpState tcp{.unacknowledged_bytes = waiting, .round_trip = milliseconds(100)};
    EXPECT_FALSE(outflow.sample(tcp, after(0)).stuck);
    EXPECT_FALSE(outflow.sample(tcp, after(600)).stuck);
    const Outflow::State state = outflow.sample(tcp, after(601));
    EXPECT_TRUE(state.stuck);
    EXPECT_FALSE(state.sending);
    EXPECT_FALSE(outflow.sample(slow_link_after(1), after(700)).stuck);
  }
}

TEST(Outflow, APeerThatDoesNotReadIsNoStuckLink) {
  Outflow outflow;
  const TcpState tcp{.unacknowledged_bytes = 100'000, .window_closed = true};
  for (const int ms : {0, 5000}) EXPECT_TRUE(outflow.sample(tcp, after(ms)).sending);
}

}  // namespace
}  // namespace paxledger::net
