// What only topics with runs do: ranges, the default retention, carries and large messages.
#include "core/kv/runs/published.hpp"
#include "core/kv/topics/finished.hpp"
#include "core/kv/topics/large_messages.hpp"
#include "unit/kv/topic_fixture.hpp"

namespace paxledger::kv {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class TopicRuns : public TopicFixture {
 protected:
  static Texts letters(std::size_t count) {
    Texts texts;
    for (std::size_t i = 0; i < count; ++i) texts.emplace_back(1, static_cast<char>('a' + i));
    return texts;
  }
  CommandResult acknowledge(const std::string& value, const std::string& transaction = {}) {
    AppendWriter append;
    append.acknowledge(group.prefix, held.at(value));
    return run(Append{append.encode(transaction)});
  }
  void drop_finished() { apply(DropFinished::command_for(group.topic, kAllNumbers).view()); }
  // Returns the command that carries all messages that are kept now.
  [[nodiscard]] SharedBytes carry_of_all() const {
    CarriedRunWriter runs;
    for (const kv::Run& each :
         RunList(machine.tree(), group.topic.prefix).runs_in(kAllNumbers, 100)) {
      for (Revision number = each.first; number <= each.last(); number = number.next()) {
        runs.add(
            {.first = number, .time_ms = each.time_ms, .from = each.slice({number, number}).at},
            kept({number, number}).at(0));
      }
    }
    return leader_command(Carry{{group.topic.prefix, runs.encode()}});
  }
  std::string upload(const Texts& parts) {
    const std::string list = group.topic.parts_prefix();
    Manifest manifest{.size = 1};
    for (const std::string& part : parts)
      manifest.parts.push_back(publish({part}, {list}).revision);
    return manifest.encode();
  }
  [[nodiscard]] Texts kept_parts() const { return kept(kAllNumbers, group.topic.parts_prefix()); }
};

TEST_F(TopicRuns, NeedNoKeyForAMessageThatWaitsOrIsHeldInARange) {
  const std::size_t keys = machine.key_count();
  publish(Texts(4000, "m"));
  EXPECT_EQ(machine.key_count(), keys + 1);
  EXPECT_EQ(take({.count = 4000}).size(), 4000U);
  EXPECT_EQ(machine.key_count(), keys + 3);
  EXPECT_EQ(status().groups[0].held, 4000U);
  held["m"].message = Revision(held["m"].message.value() - 3999);
  EXPECT_TRUE(settle("m", Verdict::done, 0, 3999));
  EXPECT_EQ(machine.key_count(), keys + 1);
  EXPECT_EQ(publish(Texts(4000, "m"), {}, TransactionWriter().encode()).code, ErrorCode::ok);
}

TEST_F(TopicRuns, GiveEachMessageOfARangeItsOwnVerdict) {
  publish(letters(8));
  take();
  EXPECT_TRUE(settle("d") && settle("b", Verdict::failed) && settle("f", Verdict::dead) &&
              settle("g", Verdict::unseen) && settle("c", Verdict::failed, 500));
  EXPECT_FALSE(settle("d", Verdict::done, 0, 1));  // only "e" is held
  const GroupStatus counts = status().groups[0];
  EXPECT_EQ(std::tuple(counts.held, counts.returned, counts.delayed, counts.dead),
            std::tuple(2, 2, 1, 1));
  run(Settle{{group.prefix, {}}, lease});
  EXPECT_THAT(take(), ElementsAre("a/1", "b/2", "g/1", "h/1"));
  EXPECT_EQ(count_keys(group.range_prefix()) + count_keys(group.holder_prefix()), 0U);
}

TEST_F(TopicRuns, TreatTheRestOfARangeAsSuspectsWhenItsLeaseEnds) {
  publish(letters(5));
  take();
  EXPECT_TRUE(settle("a", Verdict::done, 0, 2));
  const auto late = held;
  pass(1001);
  EXPECT_EQ(status().groups[0].returned, 2U);
  EXPECT_THAT(ready_messages(machine.tree(), group, 1), ElementsAre(held["d"].message));
  EXPECT_THAT(take(), ElementsAre("d/2"));
  held = late;
  EXPECT_FALSE(settle("d"));
  EXPECT_FALSE(settle("e"));
}

TEST_F(TopicRuns, GiveNoNumberOfAnotherTopic) {
  publish(letters(4));
  publish(Texts(5, "other"), {"u#topic/"});
  publish({"x", "y"});
  EXPECT_THAT(take(), ElementsAre("a/1", "b/1", "c/1", "d/1", "x/1", "y/1"));
  EXPECT_EQ(status().groups[0].held, 6U);
}

TEST_F(TopicRuns, BoundATakeByItsBytes) {
  for (int i = 0; i < 3; ++i) publish(Texts(3, std::string(300'000, 'x')));
  EXPECT_EQ(take().size(), 3U);
  edit(Action::rewind, UINT64_MAX);
  publish({std::string(2'000'000, 'x'), "small"});
  EXPECT_EQ(take().size(), 1U);
}

TEST_F(TopicRuns, RewindIntoARange) {
  publish(letters(6));
  take();
  edit(Action::rewind, held["d"].message.value());
  EXPECT_FALSE(settle("e"));
  Texts again;
  for (int i = 0; i < 4; ++i) std::ranges::copy(take(), std::back_inserter(again));
  EXPECT_THAT(again, ElementsAre("a/2", "b/2", "c/2", "d/1", "e/1", "f/1"));
}

TEST_F(TopicRuns, AcknowledgeTogetherWithATransactionOrNotAtAll) {
  publish(letters(4));
  take();
  const std::string create =
      TransactionWriter().when({.keys = {"k"}}).then({Step::Kind::put, {"k"}, "v"}).encode();
  EXPECT_EQ(acknowledge("b", create).code, ErrorCode::ok);
  EXPECT_EQ(acknowledge("c", create).code, ErrorCode::ok);  // Its condition fails.
  EXPECT_EQ(status().groups[0].held, 3U);
  run(Remove{"k"});
  EXPECT_EQ(acknowledge("b", create).reason, Reason::message_not_held);
  EXPECT_FALSE(machine.find("k"));
}

TEST_F(TopicRuns, KeepExactlyTheCountAndSayWhatAGroupHasLost) {
  edit(Action::retain, 3);
  publish(letters(2));
  take();
  settle("a");
  publish({"v", "w", "x", "y", "z"});
  EXPECT_THAT(kept(), ElementsAre("x", "y", "z"));
  EXPECT_EQ(status().lost, 3U);
  EXPECT_TRUE(settle("b"));
}

TEST_F(TopicRuns, DropEachMessageAtTheAgeThatItWasPublishedWith) {
  publish({"spared"});
  edit(Action::retain, 0, 5000);
  for (int i = 0; i < 3; ++i) publish({"slow"});
  EXPECT_EQ(count_keys(group.topic.expiry_prefix()), 1U);
  edit(Action::retain);
  publish({"between"});
  edit(Action::retain, 0, 5000);
  publish({"slow"});
  edit(Action::retain, 0, 500);
  publish({"quick"});
  pass(499);
  EXPECT_EQ(kept().size(), 7U);
  pass(102);
  EXPECT_EQ(kept().size(), 6U);
  machine.reload();
  pass(4500);
  EXPECT_THAT(kept(), ElementsAre("spared", "between"));
  EXPECT_TRUE(machine.leases().empty());
}

TEST_F(TopicRuns, FinishOnlyWhatEveryGroupAndSubscriberHasAcknowledged) {
  const auto place = [&](Revision after) {
    run(Put{group.topic.subscribers_prefix() + "s", with_number(R"({"after":")", after) + "\"}"});
  };
  place({});
  publish(letters(8));
  take({.count = 7});
  EXPECT_TRUE(settle("a") && settle("b", Verdict::dead) && settle("c") &&
              settle("d", Verdict::failed, 900) && settle("f", Verdict::done, 0, 1));
  drop_finished();
  EXPECT_EQ(kept().size(), 8U);
  place(held["f"].message);
  edit(Action::retain);
  drop_finished();
  EXPECT_EQ(kept().size(), 8U);
  edit(Action::retain_default);
  EXPECT_TRUE(status().retention.is_default);
  drop_finished();
  EXPECT_THAT(kept(), ElementsAre("b", "d", "e", "g", "h"));
  EXPECT_EQ(status().lost, 0U);
}

TEST_F(TopicRuns, FinishNothingWithoutReadersUnlessTheyAreTransient) {
  edit(Action::delete_group);
  publish({"a"});
  drop_finished();
  EXPECT_THAT(kept(), ElementsAre("a"));
  run(Put{group.topic.transient_key(), "true"});
  drop_finished();
  EXPECT_THAT(kept(), IsEmpty());
}

TEST_F(TopicRuns, FindFinishedMessagesBehindThousandsOfDeadLetters) {
  publish(Texts(3000, "bad"));
  publish({"good"});
  take({.count = 4000});
  held["bad"].message = Revision(held["bad"].message.value() - 2999);
  EXPECT_TRUE(settle("bad", Verdict::dead, 0, 2999) && settle("good"));
  FinishedMessages found{.next = Revision(1)};
  while (found.ranges.empty() && found.next)
    found = find_finished(machine.tree(), group.topic, {*found.next, kNumberMax});
  EXPECT_THAT(found.ranges, ElementsAre(NumberRange{held["good"].message, held["good"].message}));
}

TEST_F(TopicRuns, CarryOnlyWhatIsStillKeptAndThenLetItsBlocksGo) {
  edit(Action::retain_until_acked);
  publish(letters(5));
  const Height published(blocks.size());
  take();
  const SharedBytes carry = carry_of_all();
  settle("b");
  run(Prune{Height(UINT64_MAX)});
  EXPECT_EQ(PruneMark::of(machine.tree()).first, published);

  const Revision revision = machine.revision();
  apply(carry.view());
  const Height carried(blocks.size());
  apply(carry.view());
  EXPECT_EQ(machine.revision(), revision);
  EXPECT_EQ(machine.runs().pin(), carried);
  blocks.at(published.value() - 1).clear();
  EXPECT_THAT(kept(), ElementsAre("a", "c", "d", "e"));
}

TEST_F(TopicRuns, GoWithTheKeysOfTheirTopicAndOfNoOther) {
  for (const char* const list : {"s#topic/", "t#topic/", "t2#topic/", "u#topic/"})
    publish({"m"}, {list});
  upload({"part"});
  run(Transaction{TransactionWriter().then({Step::Kind::remove, {"t", "u"}}).encode()});
  EXPECT_THAT(run_lists_of(machine.tree()), ElementsAre("s#topic/", "u#topic/"));
  run(Remove{"u#topic/published"});
  EXPECT_THAT(run_lists_of(machine.tree()), ElementsAre("s#topic/"));
  EXPECT_EQ(machine.runs().totals().count, 1U);
}

TEST_F(TopicRuns, AreNotReadForAnotherTopic) {
  publish({"secret"}, {"u#topic/"});
  const kv::Run foreign = parse_published(machine.find("u#topic/published")->value).at(0);
  MessageLoader loader(
      [&](Height) -> Result<SharedBytes> { return SharedBytes::copy_of(blocks.back()); });
  EXPECT_TRUE(loader.load("u#topic/", foreign));
  EXPECT_FALSE(loader.load("t#topic/", foreign));
}

TEST_F(TopicRuns, KeepThePartsOfALargeMessageAsLongAsTheMessage) {
  edit(Action::retain_until_acked);
  const std::string manifest = upload({"one", "two"});
  const std::string abandoned = upload({"lost"});
  publish({manifest}, {.is_large = true});
  EXPECT_EQ(publish({manifest}, {.is_large = true}).reason, Reason::upload_lost);
  publish({"small"});
  pass(kUploadMs + 1);
  EXPECT_THAT(kept_parts(), ElementsAre("one", "two"));
  EXPECT_EQ(publish({abandoned}, {.is_large = true}).reason, Reason::upload_lost);
  EXPECT_THAT(take(), ElementsAre(manifest + "/1"));
  EXPECT_TRUE(settle(manifest));
  EXPECT_THAT(kept_parts(), IsEmpty());
  EXPECT_EQ(count_keys(group.topic.large_prefix()), 0U);
}

TEST_F(TopicRuns, AreRestoredUnderTheirOldNumbers) {
  CarriedRunWriter runs;
  runs.add({.first = Revision(500)}, "old");
  runs.add({.first = Revision(600), .ttl_ms = 300}, "expiring");
  const std::string body = runs.encode();
  const RestoreMessages restore{{group.topic.prefix, body}, Revision(499)};
  EXPECT_EQ(run(restore).code, ErrorCode::compare_failed);
  run(RaiseRevision{Revision(1000)});
  EXPECT_EQ(run(restore).code, ErrorCode::ok);
  EXPECT_EQ(RunList(machine.tree(), group.topic.prefix).summary().dropped_through, Revision(499));
  EXPECT_THAT(kept(), ElementsAre("old", "expiring"));
  pass(401);
  publish({"new"});
  EXPECT_THAT(take(), ElementsAre("old/1", "new/1"));
}

TEST_F(TopicRuns, GiveNoNewMessageToAGroupWithTooManyFailures) {
  apply(leader_command(LimitFailures{2000}).view());
  publish(letters(20));
  take();
  EXPECT_TRUE(settle("a", Verdict::failed) && settle("b", Verdict::dead, 0, 18));
  publish({"new"});
  EXPECT_TRUE(status().groups[0].is_blocked);
  EXPECT_THAT(take(), ElementsAre("a/2"));
  EXPECT_THAT(ready_messages(machine.tree(), group, 1), IsEmpty());
  edit(Action::drop_dead, 0, UINT64_MAX);
  EXPECT_THAT(take(), ElementsAre("new/1"));
}

TEST_F(TopicRuns, StoreThePublishOfAnOldClientButRefuseItsTake) {
  std::string body;
  for (const char* const value : {"a", "b"}) append_publication(body, {group.topic.prefix, value});
  run(Publish{body, 0});
  EXPECT_THAT(take({}), ElementsAre("a/1"));
  const std::string request = Take::Request{lease}.encode();
  EXPECT_EQ(run(TakeKeys{{group.prefix, request}}).reason, Reason::client_too_old);
}

}  // namespace
}  // namespace paxledger::kv
