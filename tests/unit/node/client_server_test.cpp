#include "servers/node/clients/client_server.hpp"

#include <gtest/gtest.h>

namespace paxledger::node {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(ClientDeadline, IsTheClientsBudgetWithinBounds) {
  const Instant now(seconds(100));
  EXPECT_EQ(deadline_of(250, now), now + milliseconds(250));
  EXPECT_EQ(deadline_of(0, now), now + seconds(5));
  EXPECT_EQ(deadline_of(0xffff'ffff, now), now + hours(1));
}

TEST(ClientReply, NamesTheErrorIfTheReplicaDoesNotExplainIt) {
  const auto reply =
      to_client_reply(1, {{}, kv::CommandResult{ErrorCode::no_quorum, {}, {}}, {}, {}});
  EXPECT_EQ(std::get<wire::ValueReply>(reply).message, "no quorum");
}

TEST(ClientReply, CarriesAPageOfAScan) {
  kv::ScanPage page;
  page.items.push_back({SharedBytes("a"), SharedBytes("1"), Revision(1)});
  page.items.push_back({SharedBytes("b"), SharedBytes("2"), Revision(2)});
  page.more = true;
  const auto reply = to_client_reply(3, {{}, std::move(page), Height(5), {}});
  const auto& scan = std::get<wire::ScanReply>(reply);
  EXPECT_EQ(scan.id, 3u);
  EXPECT_EQ(scan.height, Height(5));
  EXPECT_TRUE(scan.more);
  ASSERT_EQ(scan.items.size(), 2u);
  EXPECT_EQ(scan.items[1].key.view(), "b");
  EXPECT_EQ(scan.items[1].value.view(), "2");
  EXPECT_EQ(scan.items[1].revision, Revision(2));
}

}  // namespace
}  // namespace paxledger::node
