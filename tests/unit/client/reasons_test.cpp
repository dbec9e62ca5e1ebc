#include <array>

#include "unit/client/dispatcher_fixture.hpp"

namespace paxledger::client {
namespace {

TEST_F(DispatcherTest, AMessageThatOnlyQuotesTheWordsOfAnOldNodeHasNoReason) {
  const auto write = put("a");
  open_session();
  wire::ValueReply refusal = failure(ErrorCode::bad_request, "key \"command: unknown kind\"");
  refusal.id = ids(0).at(0);
  refusal.value = SharedBytes(refusal.message);
  dispatcher_->replied(0, refusal, now_);
  EXPECT_EQ(write->end->reason, Reason::none);
}

TEST(Reasons, TellAnUnknownKindOfCommandFromAMalformedOne) {
  std::string bytes = kv::encode_command({kv::Increment{"n"}, SessionId(1), Sequence(1)});
  EXPECT_EQ(kv::parse_command(bytes + "x").error().reason, Reason::none);
  bytes[1] = 99;  // the kind
  EXPECT_EQ(kv::parse_command(bytes).error().reason, Reason::node_too_old);
}

TEST_F(DispatcherTest, ARefusalNamesTheLowestStartOfTheHistoryIfEachNodeNamesOne) {
  const auto start_among = [this](const std::array<std::uint64_t, 3>& starts) {
    const auto read = submit(wire::DiffRequest{}, milliseconds(5000), std::nullopt);
    for (std::size_t round = 0; round < starts.size(); ++round) {
      for (std::size_t node = 0; node < starts.size(); ++node) {
        const Error pruned{ErrorCode::pruned, "gone", Reason::none, starts.at(node)};
        for (const std::uint64_t id : ids(node)) {
          dispatcher_->replied(node, wire::ValueReply::of(pruned, id), now_);
        }
      }
    }
    return read->end.value().revision;
  };
  EXPECT_EQ(start_among({70, 40, 90}), Revision(40));
  EXPECT_EQ(start_among({70, 0, 90}), Revision(0));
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
