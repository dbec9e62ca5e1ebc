#include "servers/node/service/pending_requests.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace paxledger::node {
namespace {

const net::ConnectionId kAlice{1};
const net::ConnectionId kBob{2};

TEST(PendingRequests, ReturnEachRequestOnce) {
  PendingRequests requests(10, 10);
  const auto first = requests.add({kAlice, 7, true});
  const auto second = requests.add({kBob, 7, false});  // the same id, of another client
  ASSERT_TRUE(first.ok() && second.ok());
  EXPECT_NE(*first, *second);
  const auto taken = requests.take(*second);
  ASSERT_TRUE(taken.has_value());
  EXPECT_EQ(taken->connection, kBob);
  EXPECT_EQ(taken->id, 7u);
  EXPECT_FALSE(taken->is_write);
  EXPECT_FALSE(requests.take(*second).has_value());
  EXPECT_EQ(requests.take_all().size(), 1u);
  EXPECT_EQ(requests.size(), 0u);
  EXPECT_EQ(requests.connections(), 0u);
}

TEST(PendingRequests, AreLimitedInTotal) {
  PendingRequests requests(2, 10);
  const auto first = requests.add({kAlice, 1, true});
  ASSERT_TRUE(requests.add({kBob, 1, true}).ok());
  const auto third = requests.add({kBob, 2, true});
  ASSERT_FALSE(third.ok());
  EXPECT_EQ(third.error().code, ErrorCode::overloaded);
  EXPECT_NE(third.error().message.find("limits.pending_requests"), std::string::npos);
  ASSERT_TRUE(requests.take(*first).has_value());
  EXPECT_TRUE(requests.add({kBob, 3, true}).ok()) << "a reply makes room";
}

TEST(PendingRequests, AreLimitedPerConnection) {
  PendingRequests requests(100, 1);
  ASSERT_TRUE(requests.add({kAlice, 1, true}).ok());
  const auto second = requests.add({kAlice, 2, true});
  ASSERT_FALSE(second.ok());
  EXPECT_EQ(second.error().code, ErrorCode::overloaded);
  EXPECT_NE(second.error().message.find("limits.client_outstanding"), std::string::npos);
  EXPECT_TRUE(requests.add({kBob, 1, true}).ok());
}

}  // namespace
}  // namespace paxledger::node
