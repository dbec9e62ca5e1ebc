#include "disk/storage/blocks/memory_release.hpp"

#include <gtest/gtest.h>

namespace paxledger::storage {
namespace {

TEST(MemoryRelease, HappensOnceWhenSteadyWritesHaveEnded) {
  MemoryRelease release;
  std::chrono::steady_clock::time_point now;
  std::uint64_t written = 0;
  const auto releases_in_a_minute = [&](std::uint64_t bytes_per_second) {
    int releases = 0;
    for (int step = 0; step < 1200; ++step) {
      now += std::chrono::milliseconds(50);
      written += bytes_per_second / 20;
      if (release.take_if_due(now, written)) ++releases;
    }
    return releases;
  };
  EXPECT_EQ(releases_in_a_minute(3'000'000), 0);
  EXPECT_EQ(releases_in_a_minute(1000), 1);
  EXPECT_EQ(releases_in_a_minute(0), 0);
}

}  // namespace
}  // namespace paxledger::storage
