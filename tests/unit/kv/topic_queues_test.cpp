// Queues: the messages that a member has passed on, and that may have to come again.
#include "core/kv/topics/finished.hpp"
#include "core/kv/topics/queues.hpp"
#include "unit/kv/topic_fixture.hpp"

namespace paxledger::kv {
namespace {

class TopicQueues : public TopicFixture {
 protected:
  // Publishes the messages "0", "1" and so on, takes them, and lists them in a queue.
  void pass_on(std::size_t count, std::uint64_t unreceived = 0) {
    Texts values;
    for (std::size_t i = 0; i < count; ++i) values.push_back(std::to_string(i));
    publish(values);
    take({.count = 4000});
    Settlement all = held.at("0");
    all.further = static_cast<std::uint32_t>(count - 1);
    numbers = all.numbers();
    TransactionWriter writer;
    writer
        .then(
            {Step::Kind::put, {keys.summary}, QueueSummary{status().bytes, unreceived, 1}.encode()})
        .then({.kind = Step::Kind::put, .keys = {keys.holder}, .value = "1", .lease = lease})
        .then({Step::Kind::put, {page_key()}, encode_queue_page(numbers.first, {&numbers, 1})});
    AppendWriter append;
    append.acknowledge(group.prefix, all);
    ASSERT_EQ(run(Append{append.encode(writer.encode())}).code, ErrorCode::ok);
  }
  [[nodiscard]] std::string page_key() const {
    return with_number(keys.page_prefix, numbers.first);
  }

  const QueueKeys keys{group, Revision(1)};
  NumberRange numbers;
};

TEST_F(TopicQueues, KeepTheirMessagesOutsideTheBudgetAndTheCounts) {
  pass_on(10, 3);
  apply(DropFinished::command_for(group.topic, kAllNumbers).view());
  EXPECT_EQ(kept().size(), 10U);
  EXPECT_EQ(budgeted_bytes(machine.tree(), machine.runs()), 0U);
  EXPECT_EQ(status().groups[0].open(), 3U);
  EXPECT_THAT(take(), testing::IsEmpty());
  publish({"new"});
  EXPECT_EQ(budgeted_bytes(machine.tree(), machine.runs()), 4U);
}

TEST_F(TopicQueues, ReturnInBulkAndBeforeNewMessages) {
  pass_on(2500);
  publish({"new"});
  pass(1001);
  EXPECT_EQ(status().groups[0].waiting(), 1U);
  EXPECT_EQ(ready_messages(machine.tree(), group, 1).at(0), numbers.first);
  for (const std::string first : {"0/2", "1000/2"}) {
    const Texts taken = take({.count = 4000, .attempts_max = 1});
    EXPECT_EQ(std::pair(taken.size(), taken.front()), std::pair(std::size_t{1000}, first));
    EXPECT_EQ(status().groups[0].returned, 0U);
  }
  const Texts last = take();
  EXPECT_EQ(std::pair(last.size(), last.back()), std::pair(std::size_t{501}, std::string("new/1")));
  EXPECT_EQ(count_keys(group.prefix + "queue"), 0U);
}

TEST_F(TopicQueues, ReturnAtARewindAndGiveNoMessageTwice) {
  pass_on(4);
  edit(Action::rewind, numbers.first.value() + 2);
  EXPECT_EQ(queues_of(machine.tree(), group).at(0).summary.serial, 0U);
  EXPECT_THAT(take(), testing::ElementsAre("0/2", "1/2", "2/1", "3/1"));
  EXPECT_THAT(take(), testing::IsEmpty());
}

TEST_F(TopicQueues, LetTheRetentionDropWhatTheyNoLongerList) {
  edit(Action::retain_until_acked);
  pass_on(4);
  const NumberRange rest{numbers.first.plus(2), numbers.last};
  const std::string page = encode_queue_page(numbers.first, {&rest, 1});
  run(Transaction{TransactionWriter().then({Step::Kind::put, {page_key()}, page}).encode()});
  EXPECT_THAT(kept(), testing::ElementsAre("2", "3"));
  edit(Action::retain, 1);
  EXPECT_THAT(kept(), testing::ElementsAre("3"));
  EXPECT_EQ(status().lost, 0U);
}

TEST_F(TopicQueues, AreForAMemberThatGetsSuspectsInBulk) {
  publish({"a", "b", "c"});
  take();
  pass(1001);
  EXPECT_THAT(take({.count = 10, .attempts_max = kWithoutSuspects}),
              testing::ElementsAre("a/2", "b/2", "c/2"));
}

TEST_F(TopicQueues, AcceptAnyPage) {
  const std::string key = with_number(keys.page_prefix, Revision(5));
  const auto ranges = [&](std::string_view value) { return ranges_of_queue_page({key, value}); };
  EXPECT_THAT(ranges("[1,2,0,99999]"),
              testing::ElementsAre(NumberRange{Revision(6), Revision(7)},
                                   NumberRange{Revision(8), Revision(4007)}));
  for (const char* const junk : {"", "[", "[1]", "null", "[18446744073709551615,1]", "[1,-1]"})
    EXPECT_THAT(ranges(junk), testing::IsEmpty()) << junk;
}

}  // namespace
}  // namespace paxledger::kv
