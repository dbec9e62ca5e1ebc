#include "client/keys/bursts.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace paxledger::client {
namespace {

using BurstSizes = std::vector<std::uint64_t>;

// Takes the number of changes in each second. Both lists begin with the oldest.
BurstSizes burst_sizes(const BurstSizes& seconds) {
  BurstSizes sizes;
  Bursts bursts({}, std::chrono::seconds(2),
                [&sizes](const kv::Tally& burst) { sizes.insert(sizes.begin(), burst.count()); });
  for (std::size_t second = seconds.size(); second-- > 0;) {
    const Timestamp time(second * 1'000'000);
    if (seconds[second] == 0) continue;
    bursts.add({.prefix = "a/b", .from = time, .to = time, .changed = seconds[second]});
  }
  bursts.finish();
  return sizes;
}

TEST(Bursts, EndAtAPause) {
  EXPECT_EQ(burst_sizes({1, 0, 2, 0, 0, 4, 0, 0, 0, 0, 8}), (BurstSizes{3, 4, 8}));
}

TEST(Bursts, ASurgeStandsOutFromSteadyWritesAndKeepsItsEdges) {
  EXPECT_EQ(burst_sizes({1, 1, 1, 3, 500, 400, 2, 1, 1, 1, 1}), (BurstSizes{3, 905, 4}));
  EXPECT_EQ(burst_sizes({1, 1, 1, 500}), (BurstSizes{2, 501}));
  EXPECT_EQ(burst_sizes({3, 500, 2}), (BurstSizes{505}));
  EXPECT_EQ(burst_sizes({1, 1, 1, 40, 1, 1, 1}), (BurstSizes{46}));
}

TEST(Bursts, KeepABoundedNumberUnfinished) {
  std::size_t ended = 0;
  Bursts bursts({}, std::chrono::seconds(2), [&ended](const kv::Tally& /*burst*/) { ++ended; });
  for (std::size_t added = 1; added <= 2 * Bursts::kOpenMax; ++added) {
    bursts.add({.prefix = std::to_string(added) + "/", .created = 1});
    ASSERT_LE(added - ended, Bursts::kOpenMax);
  }
  bursts.finish();
  EXPECT_EQ(ended, 2 * Bursts::kOpenMax);
}

}  // namespace
}  // namespace paxledger::client
