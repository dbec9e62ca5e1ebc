// Replies that come after their request has left its session.
#include "dispatcher_fixture.hpp"

namespace paxledger::client {
namespace {

TEST_F(DispatcherTest, ALedgerReadMovesToANewSessionAlthoughTwoNodesReportTheExpiry) {
  dispatcher_->connected(0, now_);
  const auto call = submit(Write(kv::Read{"a"}), milliseconds(5000), std::nullopt);
  open_session();
  const std::uint64_t id = sent(0).at(0).id;
  pass(milliseconds(600));
  ASSERT_EQ(sent(1).size(), 1U);

  reply(1, id, ErrorCode::session_expired);
  reply(0, id, ErrorCode::session_expired);
  ASSERT_FALSE(call->end);
  open_session();
  EXPECT_EQ(sent(1).at(0).id, id);
}

}  // namespace
}  // namespace paxledger::client
