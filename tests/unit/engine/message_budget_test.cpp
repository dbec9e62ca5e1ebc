// How topics share the budget for messages, and how finished messages make room.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/engine/writes/disk_reserve.hpp"
#include "core/engine/writes/finished_sweep.hpp"
#include "core/kv/topics/large_messages.hpp"
#include "unit/engine/three_replicas.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::engine {
namespace {

// Node 3 has the lowest budget.
class MessageBudget : public ThreeReplicas {
 protected:
  using Action = kv::EditTopic::Action;
  static constexpr std::uint64_t kBudget = std::uint64_t{1} << 20;
  static constexpr std::size_t kMessageBytes = kBudget / 100;

  void SetUp() override { start({0, 0, 64 * kBudget}, {100 * kBudget, 0, kBudget}); }

  [[nodiscard]] const kv::StateMachine& store() const {
    return replicas_.at(leader()).applied().store();
  }
  [[nodiscard]] double share_of(std::string_view topic) const {
    return static_cast<double>(store().runs().totals_of(kv::TopicKeys(topic).prefix).bytes) /
           kBudget;
  }
  SharedBytes encoded(const kv::Operation& operation) {
    sequence_ = sequence_.next();
    const Sequence acknowledged(std::max<std::uint64_t>(sequence_.value(), 500) - 500);
    return SharedBytes(kv::encode_command({operation, session_, sequence_, acknowledged}));
  }
  kv::CommandResult execute(const SharedBytes& command) {
    return result(submit(leader(), {command}));
  }
  SharedBytes publication(std::string_view topic, kv::AppendWriter writer = {}) {
    writer.add({kv::TopicKeys(topic).prefix, message_});
    return encoded(kv::Append{writer.encode()});
  }
  void fill_topic(std::string_view topic) {
    for (int i = 0; i < 200 && execute(publication(topic)).code == ErrorCode::ok;) ++i;
    EXPECT_EQ(result(requests_).reason, Reason::message_limit);
  }
  static std::string group_of(std::string_view topic) {
    return kv::GroupKeys(kv::TopicKeys(topic), "g").prefix;
  }
  kv::CommandResult edit(const std::string& prefix, kv::EditTopic::Edit what) {
    return execute(encoded(kv::EditTopic{{prefix, what.encode()}}));
  }
  // Takes one message, and returns its acknowledgement.
  kv::AppendWriter take(std::string_view topic) {
    const std::string group = group_of(topic);
    const LeaseId lease(
        kv::EditTopic::Edited::of(edit(group, {Action::grant, 60'000}).value.view()).count);
    const auto taken = execute(encoded(kv::Take{{group, kv::Take::Request{lease}.encode()}}));
    const Revision number = kv::Take::Taken::of(taken.value.view()).given.at(0).numbers.first;
    kv::AppendWriter writer;
    writer.acknowledge(group, {kv::Settlement::Verdict::done, number, taken.revision, lease});
    return writer;
  }
  void finish_one(std::string_view topic) {
    ASSERT_EQ(execute(encoded(kv::Append{take(topic).encode()})).code, ErrorCode::ok);
  }

  const std::string message_ = std::string(kMessageBytes, 'm');
};

TEST_F(MessageBudget, StopsARunawayTopicAtHalfAndNothingElse) {
  std::vector<SharedBytes> burst(300);
  for (SharedBytes& each : burst) each = publication("runaway");
  EXPECT_EQ(result(submit(leader(), burst)).reason, Reason::message_limit);
  EXPECT_NEAR(share_of("runaway"), 0.5, 0.011);
  EXPECT_EQ(run(kv::CommandKind::put, "key", kBudget), ErrorCode::ok);
  fill_topic("second");
  EXPECT_NEAR(share_of("second"), 0.25, 0.011);
  EXPECT_EQ(execute(publication("third")).code, ErrorCode::ok);
  EXPECT_EQ(status(NodeId(1)).message_bytes_max, kBudget);
  EXPECT_EQ(status(NodeId(2)).message_limit_node, NodeId(3));
}

TEST_F(MessageBudget, ExplainsTheRefusalThroughAFollowerAndKeepsToIt) {
  fill_topic("jobs");
  const SharedBytes late = publication("jobs");
  const auto request = submit(follower(), {late});
  EXPECT_EQ(result(request).code, ErrorCode::too_large);
  EXPECT_EQ(result(request).reason, Reason::message_limit);
  EXPECT_EQ(
      reply(request).message,
      "the topic \"jobs\" has used up its share of the budget for messages: it keeps 512 KiB, "
      "and 511 KiB are left of the 1024 KiB that node 3 allows; let its groups and "
      "subscribers catch up, purge it, set a retention, or raise limits.message_bytes");
  edit(kv::TopicKeys("jobs").prefix, {Action::purge, 0, kv::kNumberMax.value()});
  EXPECT_EQ(execute(late).reason, Reason::message_limit) << "its client was told so";
  EXPECT_EQ(execute(publication("jobs")).code, ErrorCode::ok);
}

TEST_F(MessageBudget, SaysWhetherPartsOrOtherTopicsHaveTakenTheRoom) {
  const std::string list = kv::TopicKeys("large").parts_prefix();
  kv::AppendWriter part;
  part.add({list, message_});
  const std::string body(part.messages_only());
  for (int i = 0; i < 200 && execute(encoded(kv::Append{body})).code == ErrorCode::ok;) ++i;
  EXPECT_NE(reply(requests_).message.find("parts of large messages"), std::string::npos);
  fill_topic("second");
  fill_topic("third");
  EXPECT_NE(reply(requests_).message.find("other topics keep most of it"), std::string::npos);
}

TEST_F(MessageBudget, DoesNotSayNoEffectOfAPublishThatAnEarlierLeaderGot) {
  fill_topic("jobs");
  const NodeId asked = follower();
  cut_off_ = leader();
  EXPECT_EQ(result(submit(asked, {publication("jobs")})).code, ErrorCode::timeout);
}

TEST_F(MessageBudget, CountsPartsAndTheOldCommandButAdmitsAManifest) {
  const kv::TopicKeys topic("jobs");
  kv::AppendWriter part;
  part.add({topic.parts_prefix(), std::string(kBudget * 6 / 10, 'p')});
  const Revision number = execute(encoded(kv::Append{part.encode()})).revision;
  std::string list;
  kv::append_publication(list, {topic.prefix, "job"});
  EXPECT_EQ(execute(encoded(kv::Publish{list, 0})).reason, Reason::message_limit);
  kv::AppendWriter end;
  end.add({.topic = topic.prefix,
           .value = kv::Manifest{kBudget * 6 / 10, {number}}.encode(),
           .is_large = true});
  EXPECT_EQ(execute(encoded(kv::Append{end.encode()})).code, ErrorCode::ok);
}

TEST_F(MessageBudget, LetsAWorkerPublishItsNextStepUpToThreeQuarters) {
  edit(group_of("jobs"), {Action::add_group});
  edit(kv::TopicKeys("jobs").prefix, {Action::retain});  // It keeps all.
  fill_topic("jobs");
  for (int i = 0; i < 100 && execute(publication("jobs", take("jobs"))).code == ErrorCode::ok;) ++i;
  EXPECT_EQ(result(requests_).reason, Reason::message_limit);
  EXPECT_NEAR(share_of("jobs"), 0.75, 0.011);
  EXPECT_EQ(execute(publication("other")).code, ErrorCode::ok);
}

TEST_F(MessageBudget, DropsTheFinishedMessagesOfAnyTopicForAPublishAndKeepsItsOrder) {
  edit(group_of("done"), {Action::add_group});
  for (int i = 0; i < 10; ++i) execute(publication("done"));
  fill_topic("jobs");
  for (int i = 0; i < 8; ++i) finish_one("done");
  const auto put = submit(
      leader(), {publication("jobs"), publication("jobs"), command(kv::CommandKind::put, "key")});
  EXPECT_LT(result(put).revision, result(put - 2).revision) << "the put has not waited";
  EXPECT_LT(result(put - 2).revision, result(put - 1).revision);
  EXPECT_NEAR(share_of("done"), 0.02, 0.001);
}

TEST_F(MessageBudget, KeepsFinishedMessagesUntilRoomGetsScarce) {
  edit(group_of("jobs"), {Action::add_group});
  const auto work = [this](int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_EQ(execute(publication("jobs")).code, ErrorCode::ok);
      finish_one("jobs");
    }
    pass(1s);
  };
  work(35);
  EXPECT_NEAR(share_of("jobs"), 0.35, 0.001);
  work(5);
  EXPECT_LT(share_of("jobs"), 0.05);
}

TEST_F(MessageBudget, GivesARestoreAllOfItAndNoMore) {
  const std::string list = kv::TopicKeys("jobs").prefix;
  execute(encoded(kv::RaiseRevision{Revision(1000)}));
  for (std::uint64_t number = 1; number < 200; ++number) {
    kv::CarriedRunWriter writer;
    writer.add({Revision(number)}, message_);
    if (execute(encoded(kv::RestoreMessages{{list, writer.encode()}})).code != ErrorCode::ok) break;
  }
  EXPECT_THAT(reply(requests_).message, testing::HasSubstr("do not fit into the budget"));
  EXPECT_NEAR(share_of("jobs"), 1, 0.011);
}

TEST_F(MessageBudget, TheLeaderGivesFailuresAnEighthOfTheLowestDataLimit) {
  execute(publication("jobs"));
  pass(10ms);
  EXPECT_EQ(kv::failure_limit_of(store().tree()), 8 * kBudget);
}

TEST(DiskReserve, RefusesMessagesButNoAcknowledgement) {
  const kv::GroupKeys group(kv::TopicKeys("t"), "g");
  kv::AppendWriter writer;
  writer.acknowledge(group.prefix, {.message = Revision(1)});
  EXPECT_FALSE(needs_disk_room(kv::Append{writer.encode()}));
  writer.add({group.topic.prefix, "job"});
  EXPECT_TRUE(needs_disk_room(kv::Append{writer.encode()}));
}

class SweptTopics : public testing::Test {
 protected:
  // The group has finished all messages that have no key of it.
  Revision add_topic(const std::string& name, std::size_t count) {
    const kv::GroupKeys group(kv::TopicKeys(name), "g");
    kv::AppendWriter writer;
    for (std::size_t i = 0; i < count; ++i) writer.add({group.topic.prefix, "job"});
    const Revision last = run(kv::Append{writer.encode()});
    run(kv::Put{group.cursor_key(), kv::GroupKeys::cursor_value(last)});
    return last;
  }
  Revision run(const kv::Operation& operation) {
    const Sequence acknowledged = std::exchange(store.sequence, store.sequence.next());
    store.advance_time({}, Height(store.sequence.value()));
    return store.apply({operation, store.session, store.sequence, acknowledged}).result.revision;
  }
  // Returns the number of slices.
  int sweep_for(std::uint64_t request) {
    int slices = 0;
    for (; slices < 10'000 && sweep.swept_below() <= request; ++slices) {
      sweep.set_awaited(true, request + 1);
      const std::vector<SharedBytes> drops = sweep.advance(store, {});
      EXPECT_LE(drops.size(), 32U);
      for (const SharedBytes& each : drops) store.apply(*kv::parse_command(each.view()));
      std::ignore = sweep.conclude_slice();
    }
    return slices;
  }

  kv::VersionedMachine store;
  FinishedSweep sweep;
};

TEST_F(SweptTopics, AreAllVisitedInSlicesWhereverTheRoundBegins) {
  for (int i = 0; i < 2000; ++i) add_topic(std::to_string(i), 2);
  EXPECT_FALSE(sweep.advance(store, {}).empty());  // It moves on, and these drops are lost.
  EXPECT_GT(sweep_for(1), 50);
  EXPECT_EQ(store.runs().totals().count, 0U);
}

TEST_F(SweptTopics, LoseTheFinishedMessagesBetweenThousandsOfDeadLetters) {
  const kv::GroupKeys group(kv::TopicKeys("t"), "g");
  for (int batch = 0; batch < 5; ++batch) {
    const Revision last = add_topic("t", 4000);
    for (std::uint64_t i = 0; i < 4000; i += 2)
      run(kv::Put{kv::with_number(group.dead_prefix(), Revision(last.value() - i)), "[1,0]"});
  }
  EXPECT_GE(sweep_for(1), 3);
  EXPECT_EQ(store.runs().totals().count, 10'000U);
}

}  // namespace
}  // namespace paxledger::engine
