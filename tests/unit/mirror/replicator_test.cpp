#include "servers/mirror/replicator.hpp"

#include <gtest/gtest.h>

#include "core/kv/transactions/evaluation.hpp"
#include "unit/client/fake_node.hpp"

namespace paxledger::mirror {
namespace {

TEST(Replicator, ReportsAnErrorIfItsUserIsRemovedRightAfterItTookOver) {
  kv::Tree tree;
  const std::string mark = kv::MirrorMark{.cluster_id = 7}.encode();
  tree.put({kv::kMirrorKey, mark});
  bool has_taken_over = false;
  const client::FakeNode node([&](const wire::ClientRequest& request) {
    if (std::holds_alternative<wire::ExecuteRequest>(request)) has_taken_over = true;
    const auto* const view = std::get_if<wire::ViewRequest>(&request);
    if (view == nullptr) return client::FakeNode::always(ErrorCode::ok)(request);
    if (has_taken_over) return client::FakeNode::always(ErrorCode::unauthorized)(request);
    const kv::Viewed viewed = kv::evaluate(view->transaction.view(), tree, 0);
    return std::optional<wire::ClientReply>(
        wire::ValueReply{.id = view->id, .value = SharedBytes(viewed.result.value)});
  });
  const auto ledger =
      client::Client::connect({.endpoints = {node.endpoint()}, .cluster = ClusterId(1)});
  ASSERT_TRUE(ledger.ok());
  // A client needs an endpoint, although the attempt ends before it connects.
  const std::string address = node.endpoint().substr(std::string_view("tcp://").size());
  etcd::Client never_asked(config::EtcdAccess{.endpoints = {"http://" + address}});
  Replicator replicator(never_asked, **ledger, {}, 1, [](const std::string& /*line*/) {});

  const Result<Revision> reached = replicator.follow(Replicator::Until::caught_up);

  ASSERT_FALSE(reached.ok());
  EXPECT_EQ(reached.error().code, ErrorCode::unauthorized);
}

}  // namespace
}  // namespace paxledger::mirror
