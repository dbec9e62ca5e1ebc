// The conversion of topics from the form with keys into runs.
#include "core/kv/topics_as_keys/conversion.hpp"

#include "core/kv/topics_as_keys/status.hpp"
#include "unit/kv/topic_fixture.hpp"

namespace paxledger::kv {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class Conversion : public TopicFixture {
 protected:
  static constexpr std::size_t kOneMessage = 1;  // as a goal for the bytes of a step

  Conversion() : TopicFixture(kVersionMin) {}

  void raise_version() { apply(leader_command(RaiseVersion{kRunsVersion}).view()); }
  [[nodiscard]] std::vector<SharedBytes> next_step(std::size_t bytes_goal) const {
    return ConvertTopic::next_commands(machine.tree(), machine.topic_index(), now, bytes_goal);
  }
  void apply_step(const std::vector<SharedBytes>& commands) {
    for (const SharedBytes& command : commands)
      EXPECT_EQ(apply(command.view()).code, ErrorCode::ok);
  }
  // Each step runs on a state that was just loaded, as after a crash.
  void convert(std::size_t bytes_goal = 1 << 20) {
    raise_version();
    for (int steps = 0; machine.find(kConversionKey); ++steps) {
      ASSERT_LT(steps, 100);
      machine.reload();
      apply_step(next_step(bytes_goal));
    }
  }
  [[nodiscard]] RunSummary summary(const std::string& list = "t#topic/") const {
    return RunList(machine.tree(), list).summary();
  }
};

TEST_F(Conversion, KeepsEachMessageInItsState) {
  edit(Action::retain_until_acked);
  publish({"done", "held", "returned", "retried", "dead"});
  take();
  settle("done");
  settle("returned", Verdict::failed);
  settle("retried", Verdict::failed, 500);
  settle("dead", Verdict::dead);
  const Revision known = publish({"new"}, {.id = "order", .id_ms = 60'000}).revision;
  publish({"delayed"}, {.delay_ms = 500});
  const GroupStatus before = status().groups.at(0);

  convert(kOneMessage);
  EXPECT_THAT(kept(), ElementsAre("held", "returned", "retried", "dead", "new"));
  EXPECT_EQ(count_keys(group.topic.message_prefix()), 0U);
  EXPECT_EQ(count_keys(as_keys::time_prefix(group.topic)), 0U);
  const GroupStatus after = status().groups.at(0);
  EXPECT_EQ(std::tie(after.backlog, after.returned, after.held, after.delayed, after.dead),
            std::tie(before.backlog, before.returned, before.held, before.delayed, before.dead));
  EXPECT_EQ(after.oldest_ms, before.oldest_ms);

  const CommandResult again = publish({"again"}, {.id = "order", .id_ms = 60'000});
  EXPECT_THAT(Append::Published::of(again.value.view(), again.revision, 1).numbers,
              ElementsAre(known));
  EXPECT_TRUE(settle("held"));
  pass(700);
  EXPECT_THAT(take(), ElementsAre("returned/2", "retried/2", "new/1", "delayed/1"));
  EXPECT_EQ(kept().size(), 5U);
}

TEST_F(Conversion, LetsATopicWithoutARetentionKeepAll) {
  publish({"a"});
  convert();
  EXPECT_FALSE(status().retention.is_default);
  EXPECT_EQ(summary().dropped_through, Revision(0));
  publish({"b"}, {"later#topic/"});
  EXPECT_TRUE(Retention::of(machine.tree(), TopicKeys("later"))->is_default);
}

TEST_F(Conversion, LeavesEachMessageTheTimeThatItHad) {
  publish({"for ever"});
  edit(Action::retain, 0, 10'000);
  publish({"first"});
  pass(4000);
  publish({"second"});
  convert();
  pass(5900);
  EXPECT_THAT(kept(), ElementsAre("for ever", "first", "second"));
  pass(400);
  EXPECT_THAT(kept(), ElementsAre("for ever", "second"));
  pass(4000);
  EXPECT_THAT(kept(), ElementsAre("for ever"));
}

TEST_F(Conversion, SaysWhatAnEarlierRetentionMayHaveDropped) {
  edit(Action::retain, 1);
  const Revision dropped = publish({"dropped"}).revision;
  const Revision first = publish({"kept"}).revision;
  edit(Action::retain, 100);
  convert();
  EXPECT_THAT(kept(), ElementsAre("kept"));
  EXPECT_GE(summary().dropped_through, dropped);
  EXPECT_LT(summary().dropped_through, first);
}

TEST_F(Conversion, LosesNothingToCommandsThatMeetBothForms) {
  edit(Action::retain_until_acked);
  publish({"a", "dead early", "dead late", "done", "e"});
  take({.count = 4});
  settle("dead early", Verdict::dead);
  raise_version();
  std::string late;
  append_publication(late, {group.topic.prefix, "late"});
  run(Publish{late, 0});
  EXPECT_TRUE(settle("dead late", Verdict::dead));
  apply_step(next_step(kOneMessage));
  EXPECT_TRUE(settle("done"));
  const auto purged = EditTopic::Edited::of(edit(Action::purge, 1, UINT64_MAX).value.view());
  EXPECT_EQ(std::pair(purged.count, purged.next), std::pair(std::uint64_t{0}, Revision(1)));

  convert();
  EXPECT_THAT(kept(), ElementsAre("a", "dead early", "dead late", "e", "late"));
  EXPECT_EQ(status().groups.at(0).dead, 2U);
}

TEST_F(Conversion, IgnoresTheLateStepOfAnEarlierLeader) {
  publish({"a", "b", "c"});
  raise_version();
  const auto first = next_step(kOneMessage);
  const auto whole = next_step(1 << 20);
  apply_step(first);
  apply_step(first);
  apply_step(whole);
  EXPECT_THAT(kept(), ElementsAre("a", "b", "c"));
  edit(Action::purge, 1, UINT64_MAX);
  apply_step(whole);
  EXPECT_THAT(kept(), IsEmpty());
}

TEST_F(Conversion, LeavesOutAMessageThatHasGoneMeanwhile) {
  const Revision last = publish({"a", "b", "c"}).revision;
  raise_version();
  const auto step = next_step(1 << 20);
  run(Remove{with_number(group.topic.message_prefix(), number_before(last))});
  apply_step(step);
  EXPECT_THAT(kept(), ElementsAre("a", "c"));
}

TEST_F(Conversion, MakesNoMessageOfAKeyWithANumberOfTheFuture) {
  publish({"a"});
  run(Put{with_number(group.topic.message_prefix(), kNumberMax), "forged"});
  convert();
  EXPECT_THAT(kept(), ElementsAre("a"));
}

TEST_F(Conversion, FreesOneTopicAfterTheOtherInBoundedSteps) {
  for (int i = 0; i < 5; ++i) publish(Texts(1000, "m"), {"u#topic/"});
  publish({"a"});
  publish({std::string(kStoredMessageBytesMax, 'x')}, {"v#topic/"});
  raise_version();
  EXPECT_TRUE(is_converting(machine.tree(), "t#topic/"));
  apply_step(next_step(1 << 20));
  EXPECT_FALSE(is_converting(machine.tree(), "t#topic/"));
  EXPECT_TRUE(is_converting(machine.tree(), "u#topic/"));
  EXPECT_LE(summary("u#topic/").count, kBatchMessagesMax);
  convert();
  EXPECT_EQ(summary("u#topic/").count, 5000U);
  EXPECT_EQ(kept(kAllNumbers, "v#topic/").at(0).size(), kStoredMessageBytesMax);
  EXPECT_THAT(next_step(1 << 20), IsEmpty());
}

}  // namespace
}  // namespace paxledger::kv
