#include "servers/zeromq/logic/publish_queue.hpp"

#include <gtest/gtest.h>

#include <list>
#include <map>

#include "base/prng.hpp"
#include "client/bus/upload.hpp"
#include "core/kv/transactions/transaction.hpp"
#include "servers/zeromq/logic/backlog.hpp"

namespace paxledger::zeromq {
namespace {

// A command on its way. It may run late, twice, or never, and its answer may be lost.
struct Flight {
  PublishQueue::Attempt attempt;
  std::string body;
  std::optional<PublishQueue::Counter> answer;
};

// Does with a command what the state machine does.
struct FakeCluster {
  PublishQueue::Counter run(const Flight& flight) {
    const kv::Append::Parts parts = kv::Append{flight.body}.parts();
    ByteReader conditions(kv::Branches::of(parts.transaction).when);
    const kv::Condition condition = kv::read_condition(conditions);
    PublishQueue::Counter& counter = counters[std::string(condition.keys.from)];
    if (counter.count != kv::GroupKeys::parse_cursor(condition.value).value()) return counter;
    for (const kv::Section& section : parts.sections) {
      for (ByteReader in(section.values); !in.empty();) messages.emplace_back(in.varint_sized());
    }
    ByteReader steps(kv::Branches::of(parts.transaction).then);
    counter = {kv::GroupKeys::parse_cursor(kv::read_step(steps).value).value(),
               Revision(messages.size())};
    messages.emplace_back();  // Other commands take revisions too.
    return counter;
  }

  std::map<std::string, PublishQueue::Counter> counters;
  std::vector<std::string> messages;  // The number of each is its index plus one.
};

std::vector<Flight> take_commands(PublishQueue& queue) {
  std::vector<Flight> flights;
  while (const auto command = queue.next()) {
    flights.push_back({command->attempt, command->body});
  }
  return flights;
}

void finish(PublishQueue& queue, FakeCluster& cluster) {
  while (!queue.empty()) {
    const std::vector<Flight> flights = take_commands(queue);
    ASSERT_FALSE(flights.empty());
    for (const Flight& flight : flights) queue.on_answer(flight.attempt, cluster.run(flight));
  }
}

TEST(PublishQueue, StoresEachMessageOnceAndInOrderWhateverHappensToItsCommands) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    Prng random{Seed(seed)};
    PublishQueue queue("topic", 1);
    FakeCluster cluster;
    std::vector<std::string> added;
    std::vector<Flight> open;
    std::vector<Flight> all;
    std::size_t callbacks_left = 0;

    for (int step = 0; step < 300; ++step) {
      const bool waits = random.below(8) == 0;
      // Two large messages close a batch, so that several batches are under way.
      added.push_back(std::to_string(step) + std::string(random.below(4) / 3 * 600'000, ' '));
      const auto check_number = [&, index = added.size() - 1](Revision number) {
        EXPECT_TRUE(cluster.messages.at(number.value() - 1) == added[index]) << "seed " << seed;
        --callbacks_left;
      };
      callbacks_left += waits ? 1 : 0;
      queue.add(added.back(), {}, waits ? check_number : PublishQueue::Stored());
      for (const Flight& flight : take_commands(queue)) {
        open.push_back(flight);
        all.push_back(flight);
      }
      if (all.size() > 8) all.erase(all.begin());
      if (random.below(4) == 0) cluster.run(all[random.below(all.size())]);
      if (open.empty()) continue;

      Flight& running = open[random.below(open.size())];
      if (!running.answer) running.answer = cluster.run(running);
      if (random.below(4) == 0) continue;
      const auto ending = open.begin() + static_cast<std::ptrdiff_t>(random.below(open.size()));
      queue.on_answer(ending->attempt, random.below(5) == 0 ? std::nullopt : ending->answer);
      open.erase(ending);
      if (random.below(3) == 0) queue.split_first();
    }
    for (const Flight& flight : open) queue.on_answer(flight.attempt, std::nullopt);
    finish(queue, cluster);
    std::erase(cluster.messages, "");
    ASSERT_TRUE(cluster.messages == added) << "seed " << seed;
    EXPECT_EQ(callbacks_left, 0U);
    EXPECT_EQ(queue.bytes(), 0U);
  }
}

TEST(PublishQueue, SendsOnlyFullBatchesBehindOneThatIsUnderWay) {
  PublishQueue queue("topic", 1);
  queue.add("first", {});
  EXPECT_EQ(take_commands(queue).size(), 1U);
  for (std::size_t i = 1; i < kv::kBatchMessagesMax; ++i) queue.add("more", {});
  EXPECT_EQ(take_commands(queue).size(), 0U);
  for (std::size_t i = 0; i < 9 * kv::kBatchMessagesMax; ++i) queue.add("more", {});
  EXPECT_EQ(take_commands(queue).size(), PublishQueue::kBatchesUnderWayMax - 1);
}

TEST(PublishQueue, ContinuesAfterACrashAlthoughAnOldBatchEndsInsideANewOne) {
  for (int stored_late = 1; stored_late <= 9; ++stored_late) {
    FakeCluster cluster;
    PublishQueue crashed("topic", 1);
    PublishQueue next("topic", 1);
    std::vector<std::string> all;
    for (int i = 0; i < 9; ++i) {
      all.push_back(std::to_string(i));
      if (i < stored_late) crashed.add(all.back(), {});
      next.add(all.back(), {});
    }
    const std::vector<Flight> late = take_commands(crashed);
    cluster.run(late.at(0));
    finish(next, cluster);
    cluster.run(late.at(0));
    std::erase(cluster.messages, "");
    EXPECT_EQ(cluster.messages, all);
  }
}

TEST(PublishQueue, StoresWhatFollowsAGap) {
  PublishQueue queue("topic", 1);
  FakeCluster cluster;
  queue.add("before", {});
  finish(queue, cluster);
  queue.skip_to(7);
  queue.add("after", {});
  finish(queue, cluster);
  EXPECT_EQ(cluster.messages, (std::vector<std::string>{"before", "", "after", ""}));
  EXPECT_EQ(queue.confirmed(), 8U);
}

TEST(PublishQueue, ContinuesWhenTheClusterHasLostTheCounter) {
  PublishQueue queue("topic", 1);
  FakeCluster cluster;
  queue.add("before", {});
  finish(queue, cluster);
  cluster.counters.clear();
  queue.add("after", {});
  finish(queue, cluster);
  EXPECT_EQ(cluster.messages, (std::vector<std::string>{"before", "", "after", ""}));
}

TEST(PublishQueue, KeepsALargeMessageInItsPlaceAlsoIfItsPartsExpire) {
  PublishQueue queue("topic", 1);
  FakeCluster cluster;
  const SharedBytes large(std::string("large"));
  queue.add("before", {});
  queue.add_large(large, {});
  queue.add("after", {});
  const std::vector<Flight> before = take_commands(queue);
  ASSERT_EQ(before.size(), 1U);
  queue.on_answer(before[0].attempt, cluster.run(before[0]));
  EXPECT_TRUE(take_commands(queue).empty());

  queue.set_manifest(queue.awaited_upload(), "expired");
  const std::vector<Flight> refused = take_commands(queue);
  ASSERT_EQ(refused.size(), 1U);
  EXPECT_EQ(queue.forget_manifest(refused[0].attempt), "expired");
  queue.on_answer(refused[0].attempt, std::nullopt);
  EXPECT_TRUE(take_commands(queue).empty());

  queue.set_manifest(queue.awaited_upload(), "manifest");
  finish(queue, cluster);
  std::erase(cluster.messages, "");
  EXPECT_EQ(cluster.messages, (std::vector<std::string>{"before", "manifest", "after"}));
  EXPECT_EQ(queue.bytes(), 0U);
}

TEST(PublishQueue, MakesAValidCommandOfTheLargestValueWithoutParts) {
  constexpr std::size_t kLargest = kv::kValueBytesMax - (32 << 10);
  ASSERT_TRUE(!client::needs_upload(kLargest) && client::needs_upload(kLargest + 1));
  PublishQueue queue(std::string(kv::kNameBytesMax, 't'), 1);
  queue.add("small", {});
  queue.add(std::string(kLargest, 'x'), {});
  queue.add("small", {});
  const std::vector<Flight> flights = take_commands(queue);
  ASSERT_EQ(flights.size(), 2U);
  for (const Flight& flight : flights) EXPECT_TRUE(kv::Append{flight.body}.check().ok());
}

TEST(Backlog, AnEntryThatIsStuckTakesHalfAndLeavesRoomForOthers) {
  constexpr std::size_t kMiB = std::size_t{1} << 20;
  BacklogSum sum{.limit = 64 * kMiB};
  std::list<Backlog> entries;
  std::vector<std::size_t> taken;
  while (entries.size() < 8) {
    Backlog& entry = entries.emplace_back(sum);
    for (taken.push_back(0); !entry.is_full(); ++taken.back()) entry.set(entry.bytes() + kMiB);
  }
  EXPECT_EQ(taken, (std::vector<std::size_t>{32, 16, 8, 4, 2, 1, 1, 1}));
  entries.back().set(0);
  EXPECT_FALSE(entries.back().is_full());
}

}  // namespace
}  // namespace paxledger::zeromq
