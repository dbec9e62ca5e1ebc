#include "network/net/sockets/tcp_state.hpp"

#include <gtest/gtest.h>

#include <functional>

namespace paxledger::net {
namespace {

using namespace std::chrono_literals;

// When the detector gives up on a connection whose other side sends a segment at the times that
// `sends` says; nothing if it does not in ten minutes.
std::optional<Duration> given_up_after(TcpState state, const std::function<bool(Duration)>& sends) {
  OutageDetector detector;
  for (Duration now{}; now < 10min; now += OutageDetector::kInterval) {
    state.silence += OutageDetector::kInterval;
    if (sends(now)) {
      ++state.segments_received;
      if (!state.window_closed) state.silence = {};
    }
    if (detector.is_outage(state, Instant(now))) return now;
  }
  return std::nullopt;
}

bool is_window_probe(Duration now) {
  const auto ticks = now / OutageDetector::kInterval;
  return (ticks & (ticks + 1)) == 0;  // the interval doubles
}

TEST(OutageDetector, GivesUpWithinThreeSecondsOfSilence) {
  const auto until_a_minute = [](Duration now) { return now <= 60s && now % 1s == 0s; };
  EXPECT_EQ(given_up_after({}, until_a_minute), 62750ms);
  EXPECT_EQ(given_up_after({.window_closed = true}, until_a_minute), 63s);
}

TEST(OutageDetector, GivesUpIfKeepalivesAreAnsweredButNoDataArrives) {
  const auto always = [](Duration /*now*/) { return true; };
  EXPECT_EQ(given_up_after({.unacknowledged_bytes = 4000}, always), 2750ms);
}

TEST(OutageDetector, PausesUntilTheSilenceOfAnIdleConnectionCouldMatter) {
  OutageDetector detector;
  EXPECT_EQ(detector.pause_after({.silence = 500ms}), 1750ms);
  EXPECT_EQ(detector.pause_after({.silence = 2100ms}), OutageDetector::kInterval);
  EXPECT_EQ(detector.pause_after({.unacknowledged_bytes = 1}), OutageDetector::kInterval);
}

TEST(OutageDetector, BearsALostKeepaliveAndALongRoundTrip) {
  EXPECT_FALSE(given_up_after({}, [](Duration now) { return now % 2s == 0s; }));
  EXPECT_FALSE(given_up_after({.round_trip = 1s}, [](Duration now) { return now % 4s == 0s; }));
}

TEST(OutageDetector, KeepsAPausedReaderThatSendsFewKeepalivesOrNone) {
  EXPECT_FALSE(given_up_after({.window_closed = true}, is_window_probe));
  EXPECT_FALSE(given_up_after({.window_closed = true},
                              [](Duration now) { return is_window_probe(now) || now % 5s == 0s; }));
}

TEST(OutageDetector, AsksOnceMoreAfterThisMachineWasSuspended) {
  OutageDetector detector;
  EXPECT_FALSE(detector.is_outage({.silence = 1h}, Instant(1h)));
  EXPECT_FALSE(detector.is_outage({.segments_received = 1}, Instant(1h + 250ms)));
}

}  // namespace
}  // namespace paxledger::net
