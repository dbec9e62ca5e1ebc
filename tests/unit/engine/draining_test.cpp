// What a leader admits for topics near the data limit. The simulator drains whole queues.
#include "core/engine/writes/draining.hpp"

#include <gtest/gtest.h>

#include "core/engine/writes/admission.hpp"
#include "unit/engine/engine_fixture.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::engine {
namespace {

class FullTopics : public testing::Test {
 protected:
  using Action = kv::EditTopic::Action;
  static constexpr std::uint64_t kDataBytes = std::uint64_t{1} << 20;

  // Judges the command, and applies it if it is admitted.
  bool admitted(const kv::Operation& operation) {
    Requests requests(limits, 1);
    const Sequence acknowledged = std::exchange(store.sequence, store.sequence.next());
    const SharedBytes bytes(
        kv::encode_command({operation, store.session, store.sequence, acknowledged}));
    const kv::Command command = *kv::parse_command(bytes.view());
    requests.enqueue(requests.add(RequestKey(1), bytes, command, at(1000)));
    const auto cut = admission.cut_batch(requests, limits,
                                         {.store = &store,
                                          .applied = applied,
                                          .slot = applied.next(),
                                          .data_bytes_max = kDataBytes,
                                          .data_bytes = store.memory_bytes(),
                                          .swept_below = requests.next_id()});
    EXPECT_EQ(cut.commands.size() + cut.refused.size(), 1U) << "nothing is in flight";
    if (!cut.refused.empty()) shortage = cut.shortages.at(0).kind;
    if (cut.commands.empty()) return false;
    applied = applied.next();
    store.advance_time({}, Height(applied.value()));
    last = store.apply(command).result;
    EXPECT_EQ(last.code, ErrorCode::ok);
    // The leader follows the data with its limit for failures.
    if (store.version() >= kv::kRunsVersion)
      store.apply({kv::LimitFailures{Draining{store, kDataBytes}.failure_limit()}});
    return true;
  }
  bool publish(const std::string& topic, std::size_t count, std::uint64_t delay_ms = 0) {
    const kv::TopicKeys keys(topic);
    kv::AppendWriter writer;
    for (std::size_t i = 0; i < count; ++i) writer.add({keys.prefix, "job", delay_ms});
    return admitted(kv::Append{writer.encode()});
  }
  // Brings the data to this size, whatever the limit says.
  void fill_to(std::uint64_t bytes) {
    store.run(kv::Remove{"key"});
    const std::uint64_t rest = bytes - store.memory_bytes();
    for (std::uint64_t i = 0; i < rest / kDataBytes; ++i)
      store.run(kv::Put{"key" + std::to_string(i), std::string(kDataBytes, 'v')});
    store.run(kv::Put{"key", std::string(rest % kDataBytes, 'v')});
  }
  static std::string prefix_of(std::string_view topic, std::string_view group = "g") {
    return kv::GroupKeys(kv::TopicKeys(topic), group).prefix;
  }
  bool edit(const std::string& prefix, Action action, std::uint64_t first = 0,
            std::uint64_t second = 0) {
    return admitted(kv::EditTopic{{prefix, kv::EditTopic::Edit{action, first, second}.encode()}});
  }
  kv::Take::Request request_for(std::uint32_t count) {
    if (lease == kNoLease) {
      EXPECT_TRUE(edit(prefix_of("t"), Action::grant, 60'000));
      lease = LeaseId(kv::EditTopic::Edited::of(last.value.view()).count);
    }
    return {lease, count};
  }
  bool take(std::string_view topic, std::uint32_t count) {
    return admitted(kv::Take{{prefix_of(topic), request_for(count).encode()}});
  }
  // Returns one settlement for each part of the last take.
  [[nodiscard]] std::vector<kv::Settlement> settlements(kv::Settlement::Verdict verdict) const {
    std::vector<kv::Settlement> all;
    for (const auto& each : kv::Take::Taken::of(last.value.view()).given) {
      const auto further = static_cast<std::uint32_t>(each.numbers.size() - 1);
      const bool is_dead = verdict == kv::Settlement::Verdict::dead;
      all.push_back({verdict, each.numbers.first, last.revision, lease, 0,
                     is_dead ? std::string_view(error) : std::string_view(), further});
    }
    return all;
  }
  bool settle(std::string_view topic, const std::vector<kv::Settlement>& all) {
    std::string list;
    for (const kv::Settlement& each : all) each.append_to(list);
    return admitted(kv::Settle{{prefix_of(topic), list}});
  }
  // Does what a worker does whose jobs all die, until it gets no more.
  void fail_all(std::string_view topic) {
    while (take(topic, 50) || take(topic, 1)) {
      const auto dead = settlements(kv::Settlement::Verdict::dead);
      if (dead.empty()) return;
      ASSERT_TRUE(settle(topic, dead));
    }
    ADD_FAILURE() << "a group that holds nothing gets one message";
  }
  [[nodiscard]] kv::GroupStatus group_of(std::string_view topic) const {
    return store.topics({kv::TopicKeys(topic).prefix}).topics.at(0).groups.at(0);
  }

  const std::string error = std::string(kv::kLabelBytesMax, 'e');
  kv::VersionedMachine store;
  Limits limits;
  Admission admission;
  Slot applied{1};
  kv::CommandResult last;
  Shortage::Kind shortage = Shortage::Kind::data;  // of the last refusal
  LeaseId lease;
};

TEST_F(FullTopics, TakeMessagesWhenKeysHaveFilledTheDataButNoNewTopic) {
  ASSERT_TRUE(publish("t", 1));
  fill_to(kDataBytes);
  EXPECT_TRUE(publish("t", 4000));
  EXPECT_FALSE(publish("t", 1, 1000)) << "a delayed message is a key";
  EXPECT_FALSE(publish("new", 1));
  EXPECT_EQ(shortage, Shortage::Kind::data);
}

TEST_F(FullTopics, StopAloneAtHalfOfTheDataWithTheirDelayedMessages) {
  for (int i = 0; i < 1000 && publish("t", 50, 1000);) ++i;
  EXPECT_EQ(shortage, Shortage::Kind::topic_in_memory);
  EXPECT_NEAR(static_cast<double>(store.memory_bytes()), 0.54 * kDataBytes, 0.02 * kDataBytes);
  EXPECT_TRUE(publish("other", 50, 1000));
  EXPECT_TRUE(admitted(kv::Put{"key", std::string(kDataBytes / 3, 'v')}));
}

TEST_F(FullTopics, StopAloneWithTheirPages) {
  ASSERT_TRUE(publish("t", 1) && publish("other", 1));
  fill_to(kDataBytes);
  for (int i = 0; i < 20'000 && publish("t", 1);) ++i;
  EXPECT_EQ(shortage, Shortage::Kind::topic_in_memory);
  EXPECT_LT(store.memory_bytes(), kDataBytes + kDataBytes / 30);
  EXPECT_TRUE(publish("other", 1));
}

TEST_F(FullTopics, BlockAGroupWhoseFailuresTakeAnEighthUntilTheyAreDropped) {
  ASSERT_TRUE(edit(prefix_of("t"), Action::add_group) && publish("t", 4000));
  fail_all("t");
  EXPECT_TRUE(group_of("t").is_blocked);
  EXPECT_NEAR(static_cast<double>(store.memory_bytes()), 0.14 * kDataBytes, 0.02 * kDataBytes);
  EXPECT_TRUE(edit(prefix_of("t"), Action::drop_dead, 0, UINT64_MAX));
  EXPECT_FALSE(group_of("t").is_blocked);
}

TEST_F(FullTopics, BoundTheFailuresOfManyTopicsAndServeAGroupWithoutAny) {
  for (int i = 0; i <= 100; ++i) {
    const std::string topic = std::to_string(i);
    ASSERT_TRUE(edit(prefix_of(topic), Action::add_group) && publish(topic, 4000));
  }
  for (int i = 0; i < 100; ++i) fail_all(std::to_string(i));
  EXPECT_LT(store.memory_bytes(), kDataBytes * 4 / 3);
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(take("100", 1));
    ASSERT_TRUE(settle("100", settlements(kv::Settlement::Verdict::done)));
  }
  EXPECT_EQ(group_of("100").backlog, 3990U);
}

TEST_F(FullTopics, SplitNoRangeAboveTwiceTheLimitButAcknowledgeIt) {
  ASSERT_TRUE(edit(prefix_of("t"), Action::add_group) && publish("t", 100) && take("t", 100));
  const auto dead = settlements(kv::Settlement::Verdict::dead);
  const auto done = settlements(kv::Settlement::Verdict::done);
  fill_to(2 * kDataBytes + 1000);
  EXPECT_FALSE(settle("t", dead));
  EXPECT_TRUE(settle("t", done));
  EXPECT_EQ(group_of("t").held, 0U);
}

TEST_F(FullTopics, BoundWhatMembersHoldAboveTheLimitAndStarveNoGroup) {
  ASSERT_TRUE(publish("t", 1000) && publish("u", 1000));
  fill_to(kDataBytes + kDataBytes / 8);
  ASSERT_TRUE(edit(prefix_of("t"), Action::add_group) && edit(prefix_of("u"), Action::add_group));
  EXPECT_FALSE(edit(prefix_of("t", "second"), Action::add_group));
  int held = 0;
  while (held < 1000 && take("t", 1)) ++held;
  EXPECT_GT(held, 100);
  EXPECT_LE(store.memory_bytes(), kDataBytes + kDataBytes / 4);
  EXPECT_TRUE(take("u", 1));
  EXPECT_FALSE(take("u", 1));
  int leases = 0;
  while (leases < 500 && edit(prefix_of("t"), Action::grant, 60'000)) ++leases;
  EXPECT_EQ(leases, 129);
}

TEST_F(FullTopics, AdmitAReplyAboveTheLimitOnlyWithItsAcknowledgement) {
  ASSERT_TRUE(edit(prefix_of("t"), Action::add_group) && publish("t", 3) && take("t", 3));
  const auto done = settlements(kv::Settlement::Verdict::done);
  fill_to(kDataBytes);
  const std::string value(kDataBytes / 2, 'r');
  const auto put = [&value](std::string_view key) {
    return kv::TransactionWriter()
        .then({.kind = kv::Step::Kind::put, .keys = {key}, .value = value, .ttl_ms = 1000})
        .encode();
  };
  const auto answer = [&](std::size_t index, std::string_view key) {
    kv::AppendWriter writer;
    writer.acknowledge(prefix_of("t"), done.at(index));
    return admitted(kv::Append{writer.encode(put(key))});
  };
  EXPECT_FALSE(admitted(kv::Transaction{put("t#reply/1")}));
  EXPECT_FALSE(answer(0, "result"));
  EXPECT_TRUE(answer(0, "t#reply/1"));
  EXPECT_FALSE(answer(1, "t#reply/2")) << "until the first one has expired";
}

TEST_F(FullTopics, DrainInTheFormWithKeysDuringAnUpgrade) {
  store = kv::VersionedMachine(Version(5));
  const std::string job(1000, 'j');
  std::string list;
  kv::append_publication(list, {kv::TopicKeys("t").prefix, job});
  for (int i = 0; i < 2000 && admitted(kv::Publish{list, 0});) ++i;
  EXPECT_NEAR(static_cast<double>(store.memory_bytes()), kDataBytes, 2000);
  ASSERT_TRUE(edit(prefix_of("t"), Action::add_group));
  ASSERT_TRUE(admitted(kv::TakeKeys{{prefix_of("t"), request_for(200).encode()}}));
  EXPECT_EQ(kv::TakeKeys::Taken::of(last.value.view()).messages.size(), 200U);
}

}  // namespace
}  // namespace paxledger::engine
