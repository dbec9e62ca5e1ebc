#include <gtest/gtest.h>

#include <deque>
#include <random>

#include "servers/zeromq/logic/number_runs.hpp"
#include "servers/zeromq/logic/page_cache.hpp"
#include "servers/zeromq/logic/prefix_board.hpp"
#include "servers/zeromq/logic/reader_memory.hpp"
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
  const Page::Messages run = page->first_run(page->messages_after(Revision(11)), prefixes, 9, 99);
  ASSERT_EQ(run.size(), 1U);
  EXPECT_EQ(run.front().number, Revision(13));
  EXPECT_EQ(page->bytes_of(run), std::string_view("\1\1a\0\1x", 6));
}

TEST(Page, EndsARunAtItsLimitsButGivesOneMessageOfAnySize) {
  const auto page = page_of(0, {"aa", "bb", "cc"});
  PrefixSet all;
  ASSERT_TRUE(all.add(""));
  const Page::Messages messages = page->messages_after(Revision(0));
  EXPECT_EQ(page->first_run(messages, all, 2, 99).size(), 2U);
  EXPECT_EQ(page->first_run(messages, all, 9, 11).size(), 2U);
  EXPECT_EQ(page->first_run(messages, all, 9, 1).size(), 1U);
  EXPECT_TRUE(page->first_run(messages, PrefixSet(), 9, 99).empty());
}

TEST(ReaderMemory, CountsASharedPageOnceAndLeavesTheLargestOut) {
  const std::string large(std::size_t{30} << 20, 'x');
  const auto page = page_of(0, {large});
  ReaderMemory memory;
  ReaderMemory::Share first(memory);
  ReaderMemory::Share second(memory);
  first.hold(page);
  second.hold(page);
  EXPECT_FALSE(memory.is_tight());
  {
    ReaderMemory::Share third(memory);
    third.hold(page_of(1, {large}));
    EXPECT_TRUE(memory.is_tight());
    EXPECT_FALSE(memory.is_full());
  }
  EXPECT_FALSE(memory.is_tight());
}

TEST(NumberRuns, BehavesAsADeque) {
  std::mt19937_64 random(1);  // NOLINT(bugprone-random-generator-seed): a test must repeat
  NumberRuns runs;
  std::deque<Revision> plain;
  for (int step = 0; step < 20'000; ++step) {
    const std::uint64_t choice = random() % 10;
    const std::uint64_t count = std::min<std::uint64_t>(random() % 9, plain.size());
    if (choice == 0) {
      runs.remove_first(count);
      for (std::uint64_t i = 0; i < count; ++i) plain.pop_front();
    } else if (choice == 1) {
      runs.remove_last(count);
      plain.resize(plain.size() - count);
    } else {
      plain.emplace_back((plain.empty() ? 0 : plain.back().value()) + 1 + choice / 8);
      runs.push_back(plain.back());
    }
    ASSERT_EQ(runs.size(), plain.size());
    for (std::size_t i = 0; i < plain.size(); i += 7) ASSERT_EQ(runs.at(i), plain[i]);
  }
}

TEST(PrefixBoard, TellsOnlyTheFirstSubscriptionAndTheLastCancel) {
  PrefixBoard board;
  board.add("early");
  std::string heard;
  board.listen(&heard, [&heard](std::string_view prefix, bool is_wanted) {
    heard.append(is_wanted ? "+" : "-").append(prefix);
  });
  board.add("a");
  board.add("a");
  board.remove("a");
  EXPECT_EQ(heard, "+early+a");
  board.remove("a");
  board.forget(&heard);
  board.remove("early");
  EXPECT_EQ(heard, "+early+a-a");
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

void send_and_confirm(Receipts& receipts, std::uint64_t count) {
  receipts.note_sent(count);
  ASSERT_TRUE(receipts.on_pong(receipts.take_ping()));
}

TEST(Receipts, SettleOnlyWhatAPongHasConfirmedLessTheResendAndTwo) {
  Receipts receipts(2, 1);
  receipts.note_sent(5);
  const std::string context = receipts.take_ping();
  EXPECT_EQ(receipts.take_ping(), "");
  receipts.note_sent(5);
  Receipts stranger(2, 2);
  stranger.note_sent(5);
  EXPECT_FALSE(receipts.on_pong(stranger.take_ping()));
  EXPECT_FALSE(receipts.on_pong(""));
  EXPECT_EQ(receipts.take_settled(), 0U);
  EXPECT_TRUE(receipts.on_pong(context));
  EXPECT_EQ(receipts.take_settled(), 1U);
  EXPECT_EQ(receipts.unconfirmed(), 5U);
}

TEST(Receipts, AskOftenAtFirstAndThenWhereAQueueIsFull) {
  Receipts receipts(1000);
  for (const std::uint64_t distance : {1U, 1U, 2U, 4U, 8U, 16U, 32U, 36U, 100U}) {
    EXPECT_EQ(receipts.until_ping(), distance);
    receipts.note_sent(distance);
  }
  receipts.note_sent(730);
  EXPECT_EQ(receipts.until_ping(), 70U);

  Receipts of_small_queue(5);
  of_small_queue.note_sent(931);
  EXPECT_EQ(of_small_queue.until_ping(), 1U);
}

TEST(Receipts, FromBytesLeaveOutWhatThePeerMayOnlyHaveBuffered) {
  Receipts receipts(1);
  for (int i = 0; i < 20; ++i) {
    receipts.note_sent(1);
    receipts.note_bytes(2000);
  }
  receipts.on_bytes_read(4001, 8000);
  EXPECT_EQ(receipts.unconfirmed(), 3U);
  EXPECT_EQ(receipts.unreceived(), 7U);
  EXPECT_EQ(receipts.take_settled(), 10U);
  receipts.on_bytes_read(0, 10'000'000);
  EXPECT_EQ(receipts.unconfirmed(), 0U);
  EXPECT_EQ(receipts.take_settled(), 0U);
}

TEST(Receipts, CountAcknowledgementsOnlyOfANewSocket) {
  Receipts fresh(1000);
  Receipts reconnected(1000);
  reconnected.on_acknowledgement();
  for (Receipts* const each : {&fresh, &reconnected}) {
    each->note_sent(5);
    each->on_acknowledgement();
    each->on_acknowledgement();
  }
  EXPECT_EQ(fresh.take_settled(), 2U);
  EXPECT_EQ(reconnected.take_settled(), 0U);
}

TEST(Receipts, OfASocketThatReturnsContinueThoseOfItsLastConnection) {
  Receipts first(10);
  send_and_confirm(first, 15);
  first.note_sent(100);
  EXPECT_EQ(first.take_settled(), 3U);

  Receipts connecting(10);
  connecting.inherit(first.kept(), false);
  send_and_confirm(connecting, 5);
  EXPECT_EQ(connecting.take_settled(), 5U);

  Receipts binding(10);
  binding.inherit(first.kept(), true);
  send_and_confirm(binding, 23);
  EXPECT_EQ(binding.take_settled(), 0U);
  send_and_confirm(binding, 1);
  EXPECT_EQ(binding.take_settled(), 24U);
}

}  // namespace
}  // namespace paxledger::zeromq
