#include <gtest/gtest.h>

#include "servers/zeromq/logic/page_cache.hpp"
#include "servers/zeromq/logic/receipts.hpp"

namespace paxledger::zeromq {
namespace {

std::shared_ptr<const Page> page_of(std::uint64_t after, const std::vector<std::string>& values) {
  client::FeedBatch batch{.through = Revision(after + values.size())};
  for (const std::string& value : values) {
    batch.messages.push_back({Revision(after + batch.messages.size() + 1), "topic", value});
  }
  return std::make_shared<const Page>(Revision(after), batch, std::nullopt);
}

TEST(PrefixSet, MatchesAsANaiveSearchDoes) {
  const std::vector<std::string> words = {"", "a", "aa", "ab", "abb", "b", "ba", "\xFF"};
  for (unsigned chosen = 0; chosen < 1U << words.size(); ++chosen) {
    PrefixSet set;
    for (const std::string& word : words) ASSERT_TRUE(set.add(word));
    std::vector<std::string> prefixes;
    for (std::size_t i = 0; i < words.size(); ++i) {
      if ((chosen >> i & 1) == 0) {
        set.remove(words[i]);
      } else {
        prefixes.push_back(words[i]);
      }
    }
    for (const std::string frame : {"", "a", "aab", "abc", "abb", "ac", "bb", "c", "\xFF\xFF"}) {
      const auto begins = [&](const std::string& prefix) { return frame.starts_with(prefix); };
      ASSERT_EQ(set.matches(frame), std::ranges::any_of(prefixes, begins)) << chosen << frame;
    }
  }
}

TEST(Page, SelectsByThePlaceAndTheFirstFrame) {
  const auto page = page_of(10, {"a1", "b2", "\xC1\x92\xC4\1a\xC4\1x", "\xC1\x92\xC4\1x\xC4\1a"});
  PrefixSet prefixes;
  ASSERT_TRUE(prefixes.add("a"));
  const Page::Selection selection = page->select(Revision(11), prefixes);
  EXPECT_EQ(selection.numbers, std::vector{Revision(13)});
  EXPECT_EQ(selection.bytes.view(), std::string_view("\1\1a\0\1x", 6));
}

TEST(PageCache, FindsThePageOfAPlaceAndForgetsTheOldestPage) {
  const auto first = page_of(0, {"a", "b"});
  const auto second = page_of(2, {"c", "d"});
  PageCache cache(2 * first->memory_bytes());
  cache.add(first);
  cache.add(second);
  EXPECT_EQ(cache.find(Revision(1)), first);
  EXPECT_EQ(cache.find(Revision(2)), second);
  EXPECT_EQ(cache.find(Revision(4)), nullptr);
  cache.add(page_of(6, {"g", "h"}));
  EXPECT_EQ(cache.find(Revision(1)), nullptr);
  EXPECT_EQ(cache.find(Revision(5)), nullptr);
}

TEST(Receipts, SettleOnlyWhatAPongHasConfirmedLessTheResend) {
  Receipts receipts(2);
  receipts.note_sent(5);
  const std::string context = receipts.take_ping();
  EXPECT_EQ(receipts.take_ping(), "");
  receipts.note_sent(5);
  receipts.on_pong("");
  receipts.on_pong(std::string(8, '\xFF'));
  EXPECT_EQ(receipts.take_settled(), 0U);
  receipts.on_pong(context);
  EXPECT_EQ(receipts.take_settled(), 1U);
  EXPECT_EQ(receipts.unconfirmed(), 5U);
}

}  // namespace
}  // namespace paxledger::zeromq
