#include "core/engine/membership/topic_gate.hpp"

#include <gtest/gtest.h>

#include "core/kv/topics_as_keys/conversion.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::engine {
namespace {

// A cluster of version 5, with a message in the topic `t`.
class TopicGate : public testing::Test {
 protected:
  TopicGate() {
    kv::append_publication(publication, {group.topic.prefix, "m"});
    machine.run(kv::Publish{publication, 0});
  }

  void raise_version() { machine.apply({kv::RaiseVersion{kv::kRunsVersion}}); }
  void convert() {
    raise_version();
    machine.apply({kv::ConvertTopic{}});
  }
  static Error error_of(const Result<void>& allowed) {
    return allowed ? Error{ErrorCode::ok} : allowed.error();
  }
  [[nodiscard]] Error check(const kv::Operation& operation) const {
    return error_of(check_topic_use(kv::Command{operation}, machine));
  }
  [[nodiscard]] Error check_read(decltype(ClientRead::what) what) const {
    return error_of(check_topic_use(ClientRead{.what = std::move(what)}, machine));
  }
  static std::string transaction_of(const kv::Step& step) {
    return kv::TransactionWriter().then(step).encode();
  }
  static View view_of(const kv::KeyRange& range) {
    return {SharedBytes(transaction_of({.keys = kv::Keys::of(range)}))};
  }
  [[nodiscard]] std::string append_with(std::string_view transaction) const {
    kv::AppendWriter append;
    append.add({group.topic.prefix, "m"});
    return append.encode(transaction);
  }

  kv::VersionedMachine machine{kVersionMin};
  kv::GroupKeys group{kv::TopicKeys("t"), "g"};
  std::string publication;
  std::string message = kv::with_number(group.topic.message_prefix(), Revision(1));
};

TEST_F(TopicGate, LetsOnlyMembersFinishWhileATopicIsConverted) {
  const std::string append = append_with({});
  const std::string edit = kv::EditTopic::Edit().encode();
  const std::string take = kv::Take::Request().encode();
  const std::vector<kv::Operation> waiting{kv::Append{append}, kv::Publish{publication, 0},
                                           kv::Take{{group.prefix, take}},
                                           kv::EditTopic{{group.prefix, edit}}};
  const Poll turn{.query = {kv::KeyRange::of_prefix(group.prefix)}, .is_turn = true};
  raise_version();
  for (const kv::Operation& each : waiting) EXPECT_EQ(check(each).code, ErrorCode::overloaded);
  EXPECT_EQ(check_read(turn).code, ErrorCode::overloaded);
  const std::string open = kv::with_number(group.open_prefix(), Revision(1));
  EXPECT_EQ(check(kv::Transaction{transaction_of({kv::Step::Kind::remove, {open}})}).code,
            ErrorCode::ok);
  EXPECT_EQ(check(kv::Settle{{group.prefix, {}}}).code, ErrorCode::ok);
  EXPECT_EQ(check(kv::Put{"k", "v"}).code, ErrorCode::ok);

  convert();
  for (const kv::Operation& each : waiting) EXPECT_EQ(check(each).code, ErrorCode::ok);
  EXPECT_EQ(check_read(turn).code, ErrorCode::ok);
}

TEST_F(TopicGate, RefusesAReservedKeyInEveryKindOfPut) {
  EXPECT_EQ(check(kv::Put{message, "v"}).code, ErrorCode::ok);
  convert();
  for (const std::string& key :
       {message, std::string("u#topic/published"), std::string("t#topic/part/published")}) {
    const std::string put = transaction_of({kv::Step::Kind::put, {key}, "v"});
    const std::string append = append_with(put);
    const std::string publish = put + publication;
    for (const kv::Operation& each :
         std::vector<kv::Operation>{kv::Put{key, "v"}, kv::Increment{key}, kv::Transaction{put},
                                    kv::Append{append}, kv::Publish{publish, put.size()}}) {
      EXPECT_EQ(check(each).code, ErrorCode::bad_request) << kv::name_of(each) << " " << key;
    }
    EXPECT_EQ(check(kv::Remove{key}).code, ErrorCode::ok);
  }
  EXPECT_EQ(check(kv::Put{"t#topic/retention", "v"}).code, ErrorCode::ok);
}

TEST_F(TopicGate, RefusesReadsOfMessagesAsKeysButNoWiderOnes) {
  const kv::KeyRange messages = kv::KeyRange::of_prefix(group.topic.message_prefix());
  const std::vector<decltype(ClientRead::what)> reads{Lookup{SharedBytes(message)},
                                                      Scan{SharedBytes(messages.from)},
                                                      view_of(messages), Poll{{messages}}};
  for (const auto& each : reads) EXPECT_EQ(check_read(each).code, ErrorCode::ok);
  convert();
  for (const auto& each : reads) EXPECT_EQ(check_read(each).reason, Reason::client_too_old);
  const std::string take = kv::Take::Request().encode();
  EXPECT_EQ(check(kv::TakeKeys{{group.prefix, take}}).reason, Reason::client_too_old);
  EXPECT_EQ(check(kv::Read{message}).reason, Reason::client_too_old);

  EXPECT_EQ(check_read(view_of({message, ""})).code, ErrorCode::ok) << "a later page of all keys";
  EXPECT_EQ(check_read(Poll{{kv::KeyRange::of_prefix("t")}}).code, ErrorCode::ok);
}

}  // namespace
}  // namespace paxledger::engine
