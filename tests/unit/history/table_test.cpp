#include "disk/history/table.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/prng.hpp"

namespace paxledger::history {
namespace {

TEST(Table, SortsKeysWithLongCommonPartsByKeyAndThenByRevision) {
  Prng random(Seed{1});
  Table table({Height(1), Height(1), Revision(0), Revision(2000)});
  std::vector<std::pair<std::string, Revision>> expected;
  for (std::uint64_t revision = 1; revision <= 2000; ++revision) {
    // Few letters and many lengths, so that keys repeat, and are prefixes of each other.
    std::string key = std::string(random.below(3), '\0') + std::string(random.below(4) * 13, 'a');
    for (auto count = random.below(4); count > 0; --count) key += random.chance(1, 2) ? 'a' : '\0';
    table.add(KeyChange{.key = key, .revision = Revision(revision)});
    expected.emplace_back(key, Revision(revision));
  }
  std::ranges::sort(expected);

  std::vector<std::pair<std::string, Revision>> visited;
  table.visit_sorted(
      [&](const KeyChange& change) { visited.emplace_back(change.key, change.revision); });

  EXPECT_EQ(visited, expected);
}

}  // namespace
}  // namespace paxledger::history
