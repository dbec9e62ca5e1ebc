// What topics do alike in both forms: with keys for messages, and with runs.
#include "unit/kv/topic_fixture.hpp"

namespace paxledger::kv {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class Topics : public TopicFixture, public testing::WithParamInterface<Version::rep> {
 protected:
  Topics() : TopicFixture(Version(GetParam())) {}
};
INSTANTIATE_TEST_SUITE_P(Version, Topics, testing::Values(5, 6), testing::PrintToStringParamName());

TEST_P(Topics, GiveWhatCameBackFirstAndCountOnlyAttemptsThatWereSeen) {
  publish({"a", "b", "c", "d", "e"});
  EXPECT_THAT(take({.count = 4}), ElementsAre("a/1", "b/1", "c/1", "d/1"));
  EXPECT_TRUE(settle("a") && settle("b", Verdict::failed) && settle("c", Verdict::unseen));
  EXPECT_FALSE(settle("a"));
  run(Settle{{group.prefix, {}}, lease});
  EXPECT_TRUE(machine.leases().empty());
  const auto late = held;
  EXPECT_THAT(take(), ElementsAre("b/2", "c/1", "d/1", "e/1"));
  held = late;
  EXPECT_FALSE(settle("b"));
}

TEST_P(Topics, SetOnlyTheMessageAsideThatCrashesAMemberAlone) {
  const Take::Request strict{.count = 10, .attempts_max = 1};
  publish({"good", "bad", "fine"});
  take(strict);
  pass(1001);
  publish({"new"});
  EXPECT_THAT(take(strict), ElementsAre("good/2"));
  EXPECT_THAT(take({.count = 10, .has_suspect = true}), ElementsAre("new/1"));
  EXPECT_TRUE(settle("good") && settle("new"));
  EXPECT_THAT(take(strict), ElementsAre("bad/2"));
  pass(1001);
  EXPECT_THAT(take(strict), ElementsAre("fine/2"));
  EXPECT_EQ(status().groups[0].dead, 1U);
  edit(Action::retry_dead, 0, UINT64_MAX);
  EXPECT_THAT(take(strict), ElementsAre("bad/1"));
}

TEST_P(Topics, HoldANewcomerBackUntilTheHolderHasRenewedOrWasOvertaken) {
  publish({"a", "b", "c"});
  take({});
  const LeaseId holder = lease;
  const Take::Request newcomer{
      .joined = EditTopic::Edited::of(edit(Action::add_group).value.view()).time};
  pass(10);
  EXPECT_THAT(take(newcomer), IsEmpty());
  run(RenewLeases(encode_lease_ids({&holder, 1})));
  EXPECT_THAT(take(newcomer), ElementsAre("b/1"));
  settle("b");
  EXPECT_THAT(take({.joined = now.next()}), ElementsAre("c/1"));
}

TEST_P(Topics, DelayMessagesAndRetriesAndLeaveNoTimer) {
  publish({"late"}, {.delay_ms = 5000});
  publish({"soon"}, {.delay_ms = 500});
  publish({"now"});
  take();
  settle("now", Verdict::failed, 2000);
  for (const auto& [wait, expected] :
       {std::pair{499U, "soon/1"}, {1498U, "now/2"}, {2998U, "late/1"}}) {
    pass(wait);
    machine.reload();
    EXPECT_THAT(take(), IsEmpty());
    pass(2);
    EXPECT_THAT(take(), ElementsAre(expected));
    settle(std::string(expected, std::string_view(expected).size() - 2));
  }
  pass(1001);
  EXPECT_TRUE(machine.leases().empty());
}

TEST_P(Topics, PublishMoreDelayedMessagesThanOneCommandTakes) {
  for (int i = 0; i < 3; ++i) publish(Texts(1000, "m"), {.delay_ms = 200});
  for (int i = 0; i < 2; ++i) publish({std::string(2'000'000, 'x')}, {.delay_ms = 200});
  run(Remove{group.topic.timer_key()});
  edit(Action::add_group);
  pass(201);
  EXPECT_EQ(status().messages, 3002U);
  EXPECT_EQ(status().delayed, 0U);
}

TEST_P(Topics, DropADuplicateUntilItsIdIsForgotten) {
  const Publication once{.id = "x", .id_ms = 1000};
  const Revision first = publish({"a"}, once).revision;
  run(Put{"other", ""});
  const CommandResult again = publish({"b"}, once);
  EXPECT_THAT(Append::Published::of(again.value.view(), again.revision, 1).numbers,
              ElementsAre(first));
  pass(1001);
  publish({"c", "d"}, once);
  EXPECT_THAT(take(), ElementsAre("a/1", "c/1"));
}

TEST_P(Topics, PublishWithATransactionOnlyIfItsConditionsHold) {
  const std::string create =
      TransactionWriter().when({.keys = {"k"}}).then({Step::Kind::put, {"k"}, "v"}).encode();
  const Revision revision = publish({"a", "b"}, {}, create).revision;
  EXPECT_EQ(machine.find("k")->revision, revision);
  EXPECT_EQ(publish({"c"}, {}, create).revision, revision);
  EXPECT_THAT(take(), ElementsAre("a/1", "b/1"));
  EXPECT_EQ(held["a"].message.next(), revision);
  for (const Step& step :
       {Step{Step::Kind::remove, {"", ""}}, Step{Step::Kind::put, {"t#topic/timer"}},
        Step{.kind = Step::Kind::put, .keys = {"n/"}, .numbered = true}}) {
    EXPECT_EQ(publish({"d"}, {}, TransactionWriter().then(step).encode()).code,
              ErrorCode::bad_request);
  }
}

TEST_P(Topics, KeepAMessageUntilEveryGroupHasAcknowledgedIt) {
  edit(Action::retain_until_acked);
  publish({"a", "b", "dead", "delayed"});
  take({.count = 3});
  take();
  const auto first = std::exchange(group, {group.topic, "second"});
  edit(Action::add_group);
  const auto second = std::exchange(group, first);
  EXPECT_TRUE(settle("a") && settle("dead", Verdict::dead) &&
              settle("delayed", Verdict::failed, 500));
  EXPECT_EQ(status().messages, 4U);
  group = second;
  edit(Action::delete_group);
  EXPECT_THAT(take(), ElementsAre(testing::HasSubstr("was deleted")));
  EXPECT_EQ(status().messages, 3U);
  group = first;
  run(Transaction{
      TransactionWriter()
          .then({Step::Kind::remove, {with_number(group.open_prefix(), held["b"].message)}})
          .encode()});
  EXPECT_EQ(status().messages, 2U);
  edit(Action::drop_dead, 0, UINT64_MAX);
  edit(Action::delete_group);
  EXPECT_EQ(status().messages, 1U);
}

TEST_P(Topics, ApplyANewRetentionToAnyNumberOfMessages) {
  for (int i = 0; i < 12; ++i) {
    publish(Texts(1000, "m"));
    run(RaiseRevision{machine.revision().plus(777)});
  }
  edit(Action::retain, 9500);
  EXPECT_EQ(status().messages, 9500U);
  edit(Action::rewind, UINT64_MAX);
  edit(Action::retain_until_acked, 10);
  EXPECT_EQ(status().messages, 0U);
  publish(Texts(1000, "m"));
  pass(101);
  EXPECT_EQ(status().messages, 10U);
  edit(Action::retain);
  for (int i = 0; i < 9; ++i) publish(Texts(1000, "m"));
  edit(Action::rewind, UINT64_MAX);
  edit(Action::retain_until_acked);
  pass(101);
  EXPECT_EQ(status().messages, 0U);
  EXPECT_TRUE(machine.leases().empty());
}

TEST_P(Topics, NeedConstantMemoryWhileTheGroupKeepsUp) {
  edit(Action::retain_until_acked);
  publish({"dead"});
  take();
  settle("dead", Verdict::dead);
  pass(1001);
  std::set<std::size_t> counts;
  for (int i = 0; i < 20; ++i) {
    publish({"m"});
    EXPECT_EQ(status().groups[0].oldest_ms, 1 + now.value() / 1000);
    pass(1001);
    publish({"n"});
    take();
    EXPECT_TRUE(settle("m") && settle("n"));
    pass(1001);
    counts.insert(machine.tree().size());
  }
  EXPECT_EQ(counts.size(), 1U);
}

TEST_P(Topics, AreListedInPagesAlsoAfterASnapshot) {
  checks_invariants = false;
  for (int i = 0; i < 600; ++i) {
    group = {TopicKeys(i < 450 ? "many" : "one" + std::to_string(i)), std::to_string(i)};
    edit(Action::add_group);
  }
  group = {TopicKeys("many"), "g"};
  EXPECT_EQ(edit(Action::retain_until_acked).reason, Reason::too_many_groups);
  machine.reload();
  std::vector<std::string> names;
  for (TopicPage page{.next = "a"}; !page.next.empty();) {
    page = *decode_topic_page(encode_topic_page(machine.topics({"", page.next}), true), true);
    for (const TopicStatus& topic : page.topics) {
      for (const GroupStatus& each : topic.groups) names.push_back(each.name);
    }
  }
  EXPECT_EQ(names.size(), 601U);
  EXPECT_EQ(std::set(names.begin(), names.end()).size(), 601U);
}

TEST_P(Topics, PurgeAllButHeldAndDeadMessagesAndLeaveNoKeyOfThem) {
  edit(Action::retain_until_acked);
  const std::size_t keys_before = machine.key_count();
  publish({"held", "dead", "returned", "retried", "new"});
  publish({"delayed"}, {.delay_ms = 500});
  take({.count = 4});
  EXPECT_TRUE(settle("dead", Verdict::dead) && settle("returned", Verdict::failed) &&
              settle("retried", Verdict::failed, 500));
  EXPECT_EQ(EditTopic::Edited::of(edit(Action::purge, 0, UINT64_MAX).value.view()).count, 4U);
  EXPECT_EQ(status().messages, 2U);
  EXPECT_THAT(take(), IsEmpty());
  EXPECT_TRUE(settle("held"));
  edit(Action::drop_dead, 0, UINT64_MAX);
  EXPECT_EQ(machine.key_count(), keys_before + 1);  // the newest time mark, or `published`
}

TEST_P(Topics, PurgeInStepsThatSpareLaterMessages) {
  const std::size_t step = has_runs() ? kPagesAtOnceMax * kPageRunsMax : kMessagesAtOnceMax;
  checks_invariants = false;
  for (std::size_t i = 0; i <= step; ++i) publish({"old"});
  checks_invariants = true;
  const CommandResult first = edit(Action::purge, 0, UINT64_MAX);
  const auto edited = EditTopic::Edited::of(first.value.view());
  EXPECT_EQ(edited.count, step);
  publish({"later"});
  publish({"delayed"}, {.delay_ms = 500});
  const CommandResult last = edit(Action::purge, edited.next.value(), first.revision.value());
  EXPECT_EQ(EditTopic::Edited::of(last.value.view()).next, Revision(0));
  pass(501);
  EXPECT_THAT(take(), ElementsAre("later/1", "delayed/1"));
}

TEST_P(Topics, PurgeNeitherWithTooManyGroupsNorBelowClusterVersion4) {
  for (int i = 0; i < 1000; ++i)
    run(Put{GroupKeys(group.topic, std::to_string(i)).cursor_key(), GroupKeys::cursor_value({})});
  EXPECT_EQ(edit(Action::purge, 0, UINT64_MAX).reason, Reason::too_many_groups_to_purge);
  machine = VersionedMachine(Version(3));
  publish({"a"});
  EXPECT_EQ(edit(Action::purge, 0, UINT64_MAX).code, ErrorCode::bad_request);
  EXPECT_EQ(status().messages, 1U);
}

TEST(RestoredTtl, IsWhatWasLeftOnlyForATimer) {
  const Lease lease{.ttl_ms = 9000, .deadline = ClusterTime(10'000'000)};
  EXPECT_EQ(restored_ttl_ms("t#topic/timer", lease, ClusterTime(7'999'999)), 2001U);
  EXPECT_EQ(restored_ttl_ms("t#topic/timer", lease, ClusterTime(11'000'000)), 100U);
  EXPECT_EQ(restored_ttl_ms("t#topic/id/timer", lease, ClusterTime(7'999'999)), 9000U);
}

TEST_P(Topics, ChangeNothingBelowClusterVersion3) {
  machine = VersionedMachine(Version(2));
  EXPECT_EQ(publish({"a"}).code, ErrorCode::bad_request);
  const std::string open = with_number(group.open_prefix(), Revision(1));
  for (const std::string& key : {with_number(group.topic.message_prefix(), Revision(1)), open,
                                 group.cursor_key(), group.topic.until_acked_key()})
    run(Put{key, GroupKeys::cursor_value(Revision(1))});
  run(Transaction{TransactionWriter().then({Step::Kind::remove, {open}}).encode()});
  EXPECT_EQ(status().messages, 1U);
}

}  // namespace
}  // namespace paxledger::kv
