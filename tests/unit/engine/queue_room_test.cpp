// What a leader admits for topics near the data limit. The simulator drains whole queues.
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

  // Judges `copies` copies in one batch, applies those that are admitted, and counts them.
  std::size_t admitted(const kv::Operation& operation, std::size_t copies = 1) {
    Requests requests(limits, 1);
    const Sequence acknowledged = store.sequence;
    for (std::size_t i = 0; i < copies; ++i) {
      store.sequence = store.sequence.next();
      const SharedBytes bytes(
          kv::encode_command({operation, store.session, store.sequence, acknowledged}));
      requests.enqueue(
          requests.add(RequestKey(i), bytes, *kv::parse_command(bytes.view()), at(1000)));
    }
    const auto cut = admission.cut_batch(
        requests, limits,
        {&store, applied, applied.next(), {}, kDataBytes, {}, store.memory_bytes()});
    store.advance_time({});
    for (const SharedBytes& bytes : cut.commands) {
      last = store.apply(*kv::parse_command(bytes.view())).result;
      EXPECT_EQ(last.code, ErrorCode::ok);
    }
    if (!cut.commands.empty()) applied = applied.next();
    return cut.commands.size();
  }
  std::size_t publish(std::size_t copies, const std::string& topic = "t") {
    std::string list;
    kv::Publication{kv::TopicKeys(topic).prefix, "job"}.append_to(list);
    return admitted(kv::Publish{list, 0}, copies);
  }
  std::size_t publish_until_full() {
    std::size_t count = 0;
    while (const std::size_t added = publish(500)) count += added;
    return count;
  }
  static std::string prefix_of(std::string_view group) {
    return kv::GroupKeys(kv::TopicKeys("t"), group).prefix;
  }
  bool edit(Action action, std::string_view group, std::uint64_t first = 0,
            std::uint64_t second = 0) {
    return admitted(kv::EditTopic{
               {prefix_of(group), kv::EditTopic::Edit{action, first, second}.encode()}}) == 1;
  }
  bool take(std::string_view group, std::uint32_t count) {
    if (lease == kNoLease) {
      EXPECT_TRUE(edit(Action::grant, group, 60'000));
      lease = LeaseId(kv::EditTopic::Edited::of(last.value.view()).count);
    }
    return admitted(kv::Take{{prefix_of(group), kv::Take::Request{lease, count}.encode()}}) == 1;
  }
  // Returns how many the last take had given.
  std::size_t reject_taken(std::string_view group) {
    const std::string error(kv::kLabelBytesMax, 'e');
    const auto taken = kv::Take::Taken::of(last.value.view());
    std::string list;
    for (const auto& each : taken.messages)
      kv::Settlement{kv::Settlement::Verdict::dead, each.number, last.revision, lease, 0, error}
          .append_to(list);
    EXPECT_EQ(admitted(kv::Settle{{prefix_of(group), list}}), 1U);
    return taken.messages.size();
  }
  void heartbeat() { admission.count_queues(store, applied, applied.next()); }

  kv::VersionedMachine store;
  Limits limits;
  Admission admission;
  Slot applied{1};
  kv::CommandResult last;
  LeaseId lease;
};

TEST_F(FullTopics, StayBelowTheLimitIfEveryJobOfEveryGroupDies) {
  ASSERT_TRUE(edit(Action::add_group, "a") && edit(Action::add_group, "b"));
  const std::size_t count = publish_until_full();
  for (const char* group : {"a", "b"}) {
    for (std::size_t dead = 0; dead < count; dead += reject_taken(group))
      ASSERT_TRUE(take(group, 50));
  }
  EXPECT_LE(store.memory_bytes(), kDataBytes);
  EXPECT_GT(store.memory_bytes(), kDataBytes * 9 / 10);
}

TEST_F(FullTopics, RefuseOnlyNewWorkForTheirReserve) {
  publish_until_full();
  EXPECT_EQ(publish(1, "other"), 0U);
  EXPECT_TRUE(edit(Action::add_group, "first"));
  EXPECT_FALSE(edit(Action::add_group, "second"));
  EXPECT_TRUE(edit(Action::add_group, "second", UINT64_MAX));
  EXPECT_FALSE(edit(Action::rewind, "second"));
  EXPECT_EQ(admitted(kv::Put{"key", std::string(kDataBytes / 2, 'v')}), 1U);
  EXPECT_TRUE(edit(Action::rewind, "first", UINT64_MAX));
  EXPECT_EQ(publish(1), 1U);
}

TEST_F(FullTopics, BoundWhatMembersHoldAboveTheLimitAndStarveNoGroup) {
  ASSERT_TRUE(edit(Action::add_group, "a") && edit(Action::add_group, "b"));
  publish(500);
  store.run(kv::Put{"key", std::string(kDataBytes * 3 / 2, 'v')});
  const std::uint64_t before = store.memory_bytes();
  int held = 0;
  while (held < 500 && take("a", 1)) ++held;
  EXPECT_GT(held, 50);
  EXPECT_LE(store.memory_bytes(), before + kDataBytes / 16);
  EXPECT_TRUE(take("b", 1));
  EXPECT_FALSE(take("b", 1));
  int leases = 0;
  while (leases < 500 && edit(Action::grant, "a", 60'000)) ++leases;
  EXPECT_EQ(leases, 129);
}

// Version 3 reserved nothing for failures.
TEST_F(FullTopics, BoundTheFailuresOfABacklogFromVersion3) {
  ASSERT_TRUE(edit(Action::add_group, "a"));
  std::string list;
  kv::Publication{kv::TopicKeys("t").prefix, "job"}.append_to(list);
  while (store.memory_bytes() < kDataBytes * 995 / 1000) {
    const Sequence acknowledged = std::exchange(store.sequence, store.sequence.next());
    const kv::Command command{kv::Publish{list, 0}, store.session, store.sequence, acknowledged};
    ASSERT_EQ(store.apply(command).result.code, ErrorCode::ok);
  }
  admission = Admission();
  while (take("a", 50)) ASSERT_GT(reject_taken("a"), 0U);
  EXPECT_NEAR(static_cast<double>(store.memory_bytes()), 2.25 * kDataBytes, 0.05 * kDataBytes);
  EXPECT_TRUE(edit(Action::drop_dead, "a", 0, UINT64_MAX));
  EXPECT_TRUE(take("a", 50));
}

TEST_F(FullTopics, AreCountedOnePageForEachHeartbeat) {
  for (int i = 100; i < 600; ++i) ASSERT_EQ(publish(1, std::to_string(i)), 1U);
  const std::uint64_t reserve = 500 * bytes_of_failure("100", "");
  EXPECT_EQ(admission.queue_reserve(), reserve);
  admission = {};  // as on another node
  for (int page = 0; page < 3; ++page) heartbeat();
  EXPECT_EQ(admission.queue_reserve(), reserve);
  admitted(
      kv::Transaction{kv::TransactionWriter().then({kv::Step::Kind::remove, {"1", "6"}}).encode()});
  for (int page = 0; page < 3; ++page) heartbeat();
  EXPECT_EQ(admission.queue_reserve(), 0U);
}

}  // namespace
}  // namespace paxledger::engine
