#include <gtest/gtest.h>

#include "servers/node/storage/repairs.hpp"
#include "servers/node/storage/upkeep_link.hpp"

namespace paxledger::node {
namespace {

TEST(DivergenceSearch, GoesFurtherBackUntilARepairLasts) {
  DivergenceSearch search;
  const Instant now(std::chrono::hours(1));
  for (const std::uint64_t first : {1000U, 984U, 744U, 1U}) {
    EXPECT_EQ(search.next_attempt(Height(1000), now), Height(first));
    search.note_repair(now);
  }
  EXPECT_EQ(search.next_attempt(Height(1000), now + std::chrono::seconds(61)), Height(1000));
}

TEST(UpkeepTicks, OnlyAChangeTicksEarly) {
  UpkeepTicks ticks;
  upkeep::Situation situation;
  Instant now(std::chrono::hours(1));
  EXPECT_TRUE(ticks.take_tick(situation, now));
  EXPECT_FALSE(ticks.is_look_due(now));

  now = now + std::chrono::milliseconds(100);
  EXPECT_TRUE(ticks.is_look_due(now));
  EXPECT_FALSE(ticks.take_tick(situation, now));
  situation.is_catching_up = !situation.is_catching_up;
  EXPECT_TRUE(ticks.take_tick(situation, now));
  EXPECT_TRUE(ticks.take_tick(situation, ticks.next_tick()));
}

}  // namespace
}  // namespace paxledger::node
