#include "servers/zeromq/logic/publish_queue.hpp"

#include <gtest/gtest.h>

#include <map>

#include "base/prng.hpp"
#include "core/kv/transactions/transaction.hpp"

namespace paxledger::zeromq {
namespace {

// A command on its way. It may run late, twice, or never, and its answer may be lost.
struct Flight {
  PublishQueue::Attempt attempt;
  std::string transaction;
  std::string list;
  std::optional<PublishQueue::Counter> answer;
};

// Does with a command what the state machine does.
struct FakeCluster {
  PublishQueue::Counter run(const Flight& flight) {
    ByteReader conditions(kv::Branches::of(flight.transaction).when);
    const kv::Condition condition = kv::read_condition(conditions);
    PublishQueue::Counter& counter = counters[std::string(condition.keys.from)];
    if (counter.count != kv::GroupKeys::parse_cursor(condition.value).value()) return counter;
    for (ByteReader in(flight.list); !in.empty();) {
      messages.emplace_back(kv::Publication::read(in).value);
    }
    ByteReader steps(kv::Branches::of(flight.transaction).then);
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
    flights.push_back({command->attempt, std::string(command->publish.transaction()),
                       std::string(command->publish.list())});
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
      added.push_back(std::to_string(step) + std::string(random.below(4) / 3 * 300'000, ' '));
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
  for (std::size_t i = 1; i < kv::kMessagesAtOnceMax; ++i) queue.add("more", {});
  EXPECT_EQ(take_commands(queue).size(), 0U);
  for (std::size_t i = 0; i < 9 * kv::kMessagesAtOnceMax; ++i) queue.add("more", {});
  EXPECT_EQ(take_commands(queue).size(), PublishQueue::kBatchesUnderWayMax - 1);
}

TEST(PublishQueue, TakesANewCounterWhenTheClusterHasLostTheOldOne) {
  PublishQueue queue("topic", 1);
  FakeCluster cluster;
  queue.add("before", {});
  finish(queue, cluster);
  cluster.counters.clear();
  queue.add("after", {});
  finish(queue, cluster);
  EXPECT_EQ(cluster.messages, (std::vector<std::string>{"before", "", "after", ""}));
}

TEST(PublishQueue, MakesAValidCommandOfTheLargestValue) {
  PublishQueue queue("topic", 1);
  queue.add("small", {});
  queue.add(std::string(queue.value_bytes_max(), 'x'), {});
  queue.add("small", {});
  EXPECT_TRUE(queue.next()->publish.check().ok());
  const kv::Publish largest = queue.next()->publish;
  EXPECT_TRUE(largest.check().ok());
  EXPECT_EQ(largest.body.size(), kv::kValueBytesMax);
}

}  // namespace
}  // namespace paxledger::zeromq
