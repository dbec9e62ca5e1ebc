#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/prng.hpp"
#include "core/kv/runs/message_page.hpp"
#include "core/kv/runs/published.hpp"
#include "core/kv/runs/run_list_writer.hpp"

namespace paxledger::kv {
namespace {

constexpr std::string_view kList = "t#topic/";

class RunLists : public testing::Test {
 protected:
  void expect_as_map(NumberRange range) {
    std::map<Revision, Location> found;
    for (const kv::Run& run : writer.list().runs_in(range, UINT64_MAX)) {
      for (Revision each = run.first; each <= run.last(); each = each.next())
        found[each] = run.slice({each, each}).at;
    }
    const std::map<Revision, Location> expected(map.lower_bound(range.first),
                                                map.upper_bound(range.last));
    ASSERT_EQ(found, expected);
    ASSERT_EQ(writer.list().count_in(range), expected.size());
    ASSERT_EQ(space.runs.count_after(space.tree, kList, range.last),
              std::distance(map.upper_bound(range.last), map.end()));
  }
  void put(const kv::Run& run) {
    writer.put(run);
    for (std::uint32_t i = 0; i < run.count; ++i)
      map[run.first.plus(i)] = {run.at.height, run.at.command, run.at.index + i};
  }

  Keyspace space;
  std::vector<Change> changes;
  WriteTransaction writes{space, changes};
  RunListWriter writer{writes, kList};
  std::map<Revision, Location> map;
};

TEST_F(RunLists, MatchAPlainMapThroughPublishesDropsAndCarries) {
  Prng prng(Seed{1});
  Revision newest;
  for (std::uint64_t step = 1; step <= 20'000; ++step) {
    const auto count = static_cast<std::uint32_t>(prng.between(1, 6));
    const Revision somewhere(prng.between(1, newest.value() + 1));
    const NumberRange range{somewhere, somewhere.plus(prng.between(0, step % 500 == 0 ? 5000 : 8))};
    const std::uint64_t choice = prng.between(0, 9);
    if (choice < 6) {
      put({newest.plus(prng.between(1, 3)), count, {Height(step), count, 7}, 10 * count + 3, step});
    } else if (choice < 8) {
      put({somewhere, count, {Height(step), 0, 0}, count, 1});
    } else {
      writer.drop(range);
      map.erase(map.lower_bound(range.first), map.upper_bound(range.last));
    }
    newest = writer.list().summary().newest;
    ASSERT_EQ(writer.list().summary().count, map.size());
    if (step % 20 == 0) {
      ASSERT_NO_FATAL_FAILURE(expect_as_map({range.first, range.last.plus(600)}));
    }
  }
  expect_as_map(kAllNumbers);

  RunIndex loaded;
  loaded.load(space.tree);
  const Height lowest = std::ranges::min_element(map, {}, [](auto& each) {
                          return each.second.height;
                        })->second.height;
  for (const RunIndex* const index : {&space.runs, &loaded}) {
    EXPECT_EQ(index->pin(), lowest);
    EXPECT_EQ(index->totals().count, map.size());
    EXPECT_EQ(index->totals().bytes, writer.list().summary().bytes);
    EXPECT_EQ(index->totals().memory_bytes, space.tree.memory_bytes());
  }

  writer.drop(kAllNumbers);
  EXPECT_EQ(space.tree.size(), 1U);
  EXPECT_EQ(space.runs.pin(), std::nullopt);
  EXPECT_EQ(space.runs.totals().bytes, 0U);
}

TEST_F(RunLists, TakeAFewBytesForEachLoneMessage) {
  constexpr std::uint64_t kCount = 64'000;
  for (std::uint64_t i = 1; i <= kCount; ++i)
    writer.put({Revision(2 * i), 1, {Height(i), 0, 0}, 101, 1'800'000'000'000 + i});
  EXPECT_LT(space.tree.memory_bytes(), 11 * kCount);
}

TEST(Published, ReadsOnlyWhatItHasWritten) {
  const std::vector<kv::Run> runs{{Revision(5), 2, {Height(7), 1, 0}, 20, 99},
                                  {Revision(9), 1, {Height(7), 1, 4}, 3, 99, true}};
  const std::string value = encode_published(runs);
  EXPECT_EQ(value, R"({"height":7,"command":1,"time_ms":99,"runs":[[5,2,0,20,0],[9,1,4,3,1]]})");
  EXPECT_EQ(parse_published(value), runs);
  for (const std::string& other : {std::string(kNothingPublished), value + " ", value.substr(1)})
    EXPECT_THAT(parse_published(other), testing::IsEmpty()) << other;
  EXPECT_EQ(list_of_published("a#topic/part/published"), "a#topic/part/");
  EXPECT_EQ(list_of_published("a#topic/id/published"), "");
}

TEST(MessagePages, AreRefusedIfTheyAreCut) {
  const std::vector<StoredMessage> messages{{kList, "a"}, {kList, ""}};
  MessagePageWriter writer;
  writer.add("t", {.first = Revision(4), .count = 2, .time_ms = 9}, messages);
  std::string bytes;
  writer.append_to(bytes, {.through = Revision(6)});
  const auto page = decode_message_page(bytes);
  ASSERT_TRUE(page);
  ASSERT_EQ(page->messages.size(), 2U);
  EXPECT_EQ(page->messages[0].value, "a");
  EXPECT_EQ(page->messages[1].number, Revision(5));
  EXPECT_EQ(page->through, Revision(6));
  bytes.pop_back();
  EXPECT_FALSE(decode_message_page(bytes));
}

}  // namespace
}  // namespace paxledger::kv
