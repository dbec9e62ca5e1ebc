#include "base/sorted_map.hpp"

#include <gtest/gtest.h>

#include <map>

#include "base/prng.hpp"

namespace paxledger {
namespace {

// Keys rise in some phases, and are scattered in others. The map grows, and drains.
TEST(SortedMap, BehavesAsTheStandardMap) {
  Prng random(Seed{1});
  SortedMap<std::uint64_t, int> map;
  std::map<std::uint64_t, int> model;
  std::uint64_t newest = 1000;
  for (int step = 0; step < 60'000; ++step) {
    const int phase = step / 2000;
    const std::uint64_t key = newest - random.below(1000);
    if (random.chance(phase % 3 == 2 ? 1 : 7, 10)) {
      const std::uint64_t added = phase % 2 == 0 ? key : ++newest;
      ASSERT_EQ(map.insert(added, step), model.emplace(added, step).second);
    } else if (random.chance(1, 300)) {
      map.erase_through(key);
      model.erase(model.begin(), model.upper_bound(key));
    } else {
      const std::uint64_t gone = model.empty() || random.chance(1, 2) ? key : map.front().first;
      map.erase(gone);
      model.erase(gone);
    }
    ASSERT_EQ(map.size(), model.size());
    ASSERT_EQ(map.find(key) != nullptr, model.contains(key));
    const auto* const found = map.lower_bound(key);
    const auto expected = model.lower_bound(key);
    ASSERT_EQ(found == nullptr ? -1 : found->second,
              expected == model.end() ? -1 : expected->second);
    if (step % 200 != 0) continue;
    auto next = model.begin();
    map.for_each([&](std::uint64_t each, int value) {
      EXPECT_EQ(each, next->first);
      EXPECT_EQ(value, next++->second);
    });
    ASSERT_EQ(next, model.end());
  }
}

}  // namespace
}  // namespace paxledger
