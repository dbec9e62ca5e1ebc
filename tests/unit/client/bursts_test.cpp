#include "client/history/bursts.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace paxledger::client {
namespace {

using BurstSizes = std::vector<std::uint64_t>;

// Takes the number of changes in each second. Both lists begin with the oldest.
BurstSizes burst_sizes(const BurstSizes& seconds) {
  BurstSizes sizes;
  Bursts bursts({}, std::chrono::seconds(2),
                [&sizes](const kv::Tally& burst) { sizes.insert(sizes.begin(), burst.count()); },
                {});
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

// Each sign is a revision: 'w' writes a key, 'd' deletes one, and 'D' deletes 100. A space begins
// the next second. Returns the same signs with a bar before each burst, but the first.
std::string with_bars(const std::string& story) {
  const auto count = [&story](Revision since, Revision until) -> Result<kv::Tally> {
    kv::Tally sum;
    for (std::size_t at = since.value(); at < until.value(); ++at) {
      if (story[at] == ' ') continue;
      const auto second = std::ranges::count(story.substr(0, at), ' ');
      const Timestamp time(static_cast<std::uint64_t>(second) * 1'000'000);
      kv::Tally one{"a/b", "", Revision(at), Revision(at + 1), time, time};
      (story[at] == 'w' ? one.changed : one.deleted) = story[at] == 'D' ? 100 : 1;
      sum.add(one);
    }
    return sum;
  };
  std::string marked = story;
  const auto mark = [&marked](const kv::Tally& burst) { marked.insert(burst.since.value(), "|"); };
  Bursts bursts({}, std::chrono::seconds(5), mark,
                [&count](const kv::Tally& whole) { return *divide_at_deletion(whole, count); });
  for (std::size_t end = story.size(); end != std::string::npos;) {
    const std::size_t space = story.rfind(' ', end - 1);
    const kv::Tally second = *count(Revision(space + 1), Revision(end));
    if (second.count() > 0) bursts.add(second);
    end = space;
  }
  bursts.finish();
  return marked.substr(1);
}

TEST(Bursts, AMassDeletionBeginsOneAtItsFirstRevision) {
  for (const std::string expected :
       {"ww ww |D", "ww ww|Dw w", "ww|D", "wdw dw wdww|D", "wd  w|D", "ww w|d dddddddddddd dd",
        "ww w|dw ddddwddddwdddd", "w |D  D  D", "w |D w w|D", "w wdd w", "dddddw dddddw dddddw"}) {
    std::string story = expected;
    std::erase(story, '|');
    EXPECT_EQ(with_bars(story), expected);
  }
}

TEST(Bursts, KeepABoundedNumberUnfinished) {
  std::size_t ended = 0;
  Bursts bursts({}, std::chrono::seconds(2), [&ended](const kv::Tally& /*burst*/) { ++ended; }, {});
  for (std::size_t added = 1; added <= 2 * Bursts::kOpenMax; ++added) {
    bursts.add({.prefix = std::to_string(added) + "/", .created = 1});
    ASSERT_LE(added - ended, Bursts::kOpenMax);
  }
  bursts.finish();
  EXPECT_EQ(ended, 2 * Bursts::kOpenMax);
}

}  // namespace
}  // namespace paxledger::client
