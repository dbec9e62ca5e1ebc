#include "servers/node/storage/disk_growth.hpp"

#include <gtest/gtest.h>

namespace paxledger::node {
namespace {

using std::chrono::minutes;

TEST(DiskGrowth, IsThatOfTheLastDayAsItIsStored) {
  DiskGrowth growth;
  Instant now;
  std::uint64_t plain = 1'000'000;
  const auto run = [&](int count, std::uint64_t per_minute) {
    for (; count > 0; --count) {
      now = now + minutes(1);
      plain += per_minute;
      growth.add(now, {.plain_bytes = plain, .block_bytes = plain / 5, .index_bytes = plain / 20});
    }
    return static_cast<double>(growth.bytes_per_day());
  };
  EXPECT_EQ(run(1, 0), 0);
  EXPECT_EQ(run(10, 4000), 0) << "ten minutes give no rate";
  EXPECT_NEAR(run(120, 4000), 1'440'000, 10);
  EXPECT_NEAR(run(1500, 400), 144'000, 10);
  plain *= 2;
  growth.add(now, {.plain_bytes = plain}, true);
  EXPECT_NEAR(run(1, 400), 144'000, 10) << "catching up is no growth";
  plain /= 4;
  EXPECT_EQ(run(1, 0), 0);
  growth.restart();
  EXPECT_NEAR(run(120, 400), 144'000, 10);
}

}  // namespace
}  // namespace paxledger::node
