#include "client/compat/old_reasons.hpp"
#include "unit/client/dispatcher_fixture.hpp"

namespace paxledger::client {
namespace {

TEST(OldReasons, FollowFromEachSentenceOfClusterVersion2WhateverItsKeySays) {
  for (int number = 1; number <= 9; ++number) {
    const Error error =
        kv::Refusal{static_cast<Reason>(number), LeaseId(7), "command: unknown kind"}.error();
    wire::ValueReply reply = failure(error.code, error.message);
    reply.value = SharedBytes(error.message);
    add_old_reason(reply, true);
    EXPECT_EQ(static_cast<int>(reply.reason), number);
  }
  wire::ValueReply quoting = failure(ErrorCode::pruned, "the value of a known kind of request");
  add_old_reason(quoting, false);
  EXPECT_EQ(quoting.reason, Reason::none);
}

TEST_F(DispatcherTest, TheReasonOfARefusalCountsOnlyIfTheOutcomeIsKnown) {
  const Error full{ErrorCode::too_large, "any words", Reason::data_limit};
  const auto only = put("a");
  open_session();
  dispatcher_->replied(0, wire::ValueReply::of(full, ids(0).at(0)), now_);
  EXPECT_EQ(only->end->reason, Reason::data_limit);
  const auto copied = put("b");
  (void)ids(0);
  pass(milliseconds(510));
  dispatcher_->replied(1, wire::ValueReply::of(full, ids(1).at(0)), now_);
  EXPECT_EQ(copied->end->reason, Reason::none);
}

TEST_F(DispatcherTest, NamesLostResultsAndNodesWithoutAConnection) {
  const auto write = put("a");
  open_session();
  reply(0, ids(0).at(0), ErrorCode::pruned);
  EXPECT_EQ(write->end->reason, Reason::results_lost);
  dispatcher_->disconnected(2, now_);
  const auto silent = get("a", 1);
  const auto down = get("a", 2);
  pass(milliseconds(5010));
  EXPECT_EQ(silent->end->reason, Reason::none);
  EXPECT_EQ(down->end->reason, Reason::cannot_connect);
}

}  // namespace
}  // namespace paxledger::client
