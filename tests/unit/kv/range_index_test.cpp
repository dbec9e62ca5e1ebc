#include "core/kv/changes/range_index.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "base/prng.hpp"

namespace paxledger::kv {
namespace {

TEST(RangeIndex, FindsWhatASearchOfAllRangesFinds) {
  Prng prng(Seed{1});
  const auto key = [&prng] { return std::to_string(prng.below(60)); };
  RangeIndex index;
  std::map<RangeIndex::Handle, KeyRange> ranges;
  for (int step = 0; step < 3000; ++step) {
    if (ranges.size() < prng.below(80)) {
      const std::array kinds{KeyRange::of_key(key()), KeyRange::of_prefix(key()),
                             KeyRange{key(), ""}, KeyRange{key(), key()}};
      const KeyRange& range = kinds[prng.below(kinds.size())];
      ASSERT_TRUE(ranges.emplace(index.insert(range), range).second);
    } else if (!ranges.empty()) {
      const auto place = static_cast<std::ptrdiff_t>(prng.below(ranges.size()));
      index.erase(ranges.extract(std::next(ranges.begin(), place)).key());
    }
    const std::string first = key();
    const std::string last = prng.chance(1, 2) ? first : std::max(first, key());
    std::vector<RangeIndex::Handle> expected;
    for (const auto& [handle, range] : ranges) {
      if (range.from <= last && (range.to.empty() || range.to > first)) expected.push_back(handle);
    }
    std::vector<RangeIndex::Handle> found;
    index.find(first, last, found);
    std::ranges::sort(found);
    ASSERT_EQ(found, expected);
    ASSERT_EQ(index.empty(), ranges.empty());
  }
}

}  // namespace
}  // namespace paxledger::kv
