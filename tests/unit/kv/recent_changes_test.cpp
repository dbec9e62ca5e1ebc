// Watches that lag far behind. tests/unit/history/model_test.cpp checks the contents of pages.
#include "core/kv/changes/recent_changes.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/prng.hpp"

namespace paxledger::kv {
namespace {

class LaggingWatch : public ::testing::Test {
 protected:
  using Seen = std::vector<std::pair<std::uint64_t, std::string>>;

  void write(const std::function<void(WriteTransaction&)>& steps) {
    std::vector<Change> changes;
    WriteTransaction transaction(space_, changes);
    steps(transaction);
    for (Change& change : changes) recent_.add(std::move(change), {});
  }

  Seen follow(const KeyRange& range, Revision after) {
    Seen seen;
    work_ = 0;
    ChangeQuery query{range, PastPlace{after.next(), {}}};
    while (query.from->revision <= space_.revision) {
      const ChangePage page = recent_.page(query, space_.revision, 1000, work_);
      const auto changes = decode_changes(page.changes.view());
      for (const WatchedChange& change : *changes)
        seen.emplace_back(change.entry.revision.value(), change.entry.key);
      query.from = page.next;
    }
    return seen;
  }

  Keyspace space_;
  RecentChanges recent_;
  std::uint64_t work_ = 0;
};

TEST_F(LaggingWatch, DoesNotLookAtEachChangeOfOtherKeys) {
  for (int number = 1; number <= 50'000; ++number) {
    const std::string key = number == 30'000 ? "5/watched" : std::to_string(number % 1000);
    write([&](WriteTransaction& transaction) { transaction.put(key, "v"); });
  }
  EXPECT_EQ(follow(KeyRange::of_key("4/quiet"), {}), Seen());
  EXPECT_EQ(follow(KeyRange::of_prefix("6/"), {}), Seen());
  EXPECT_LT(work_, 2000U);
  EXPECT_EQ(follow(KeyRange::of_prefix("5/"), {}), (Seen{{30'000, "5/watched"}}));
}

TEST_F(LaggingWatch, MissesNothingThatAWatchOfAllKeysSees) {
  Prng prng(Seed{1});
  const auto folder = [&] { return std::to_string(prng.below(2000)) + "/"; };
  const auto change_a_folder = [&](WriteTransaction& transaction) {
    const KeyRange range = KeyRange::of_prefix(folder());
    if (prng.chance(1, 3)) {
      transaction.remove({range.from, range.to});
      return;
    }
    for (auto left = prng.between(1, 4); left > 0; --left)
      transaction.put(range.from + std::to_string(left), "v");
  };
  for (int round = 0; round < 10; ++round) {
    for (int step = 0; step < 1000; ++step) write(change_a_folder);
    std::vector<Tree> released;
    recent_.trim(500'000, {}, released);
    const Seen all = follow({}, recent_.oldest());
    ASSERT_GT(all.size(), 1500U);
    for (int watch = 0; watch < 100; ++watch) {
      const KeyRange range = KeyRange::of_prefix(folder());
      const Revision after = recent_.oldest().plus(prng.below(500));
      Seen expected = all;
      std::erase_if(expected, [&](const auto& change) {
        return change.first <= after.value() || !range.contains(change.second);
      });
      ASSERT_EQ(follow(range, after), expected);
    }
  }
  EXPECT_GT(recent_.oldest(), Revision(0));
}

}  // namespace
}  // namespace paxledger::kv
