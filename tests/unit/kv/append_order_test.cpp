// What clients rely on to keep batches in their order, and to free an upload.
#include "core/kv/topics/large_messages.hpp"
#include "unit/kv/topic_fixture.hpp"

namespace paxledger::kv {
namespace {

class AppendOrderTest : public TopicFixture {
 protected:
  // The sequences count from the last command of the fixture, and 0 stands for none.
  Reason append(const std::string& value, std::uint64_t own, std::uint64_t after,
                std::uint64_t acknowledged = 0) {
    AppendWriter writer;
    writer.add({group.topic.prefix, value});
    const Sequence base = machine.sequence;
    const Append operation{writer.messages_only(), after == 0 ? Sequence() : base.plus(after)};
    return apply(encode_command(
                     {operation, machine.session, base.plus(own), base.plus(acknowledged)}))
        .reason;
  }
};

TEST_F(AppendOrderTest, AnAppendRunsOnlyAfterTheSuccessOfTheOneThatItFollows) {
  EXPECT_EQ(append("early", 2, 1), Reason::out_of_order);
  EXPECT_EQ(append("first", 1, 0), Reason::none);
  EXPECT_EQ(append("early", 2, 1), Reason::out_of_order) << "the refusal is final";
  EXPECT_EQ(append("behind a failure", 3, 2), Reason::out_of_order);
  EXPECT_EQ(append("second", 4, 1), Reason::none);
  EXPECT_EQ(append("behind itself", 5, 5), Reason::out_of_order);
  EXPECT_EQ(append("behind a forgotten failure", 6, 3, 3), Reason::out_of_order);
  EXPECT_EQ(kept(), (Texts{"first", "second"}));
}

TEST_F(AppendOrderTest, DeletingTheKeyOfAPartFreesItUnlessAMessageHasAdoptedIt) {
  const std::string parts = group.topic.parts_prefix();
  const Revision adopted = publish({"adopted"}, {.topic = parts}).revision;
  const Revision abandoned = publish({"abandoned"}, {.topic = parts}).revision;
  ASSERT_EQ(publish({Manifest{7, {adopted}}.encode()}, {.is_large = true}).code, ErrorCode::ok);
  for (const Revision part : {adopted, abandoned})
    run(Remove{with_number(group.topic.upload_prefix(), part)});
  EXPECT_EQ(kept(kAllNumbers, parts), Texts{"adopted"});
}

}  // namespace
}  // namespace paxledger::kv
