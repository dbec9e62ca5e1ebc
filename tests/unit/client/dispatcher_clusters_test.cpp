// What a client does when another cluster answers at the addresses of its own.
#include "unit/client/dispatcher_fixture.hpp"

namespace paxledger::client {
namespace {

class ReplacedCluster : public DispatcherTest {
 protected:
  // One node of the cluster 1 with the instance "old", where the client has a session and a tie.
  void SetUp() override {
    start({"tcp://a:1"});
    dispatcher_->connected(0, now_);
    dispatcher_->heard_from(0, ClusterId(1));
    tie_ = std::make_shared<ClusterTie>();
    put("first");
    open_session();
    const auto both = ids(0);
    dispatcher_->replied(0, wire::ValueReply{.id = both.at(0), .value = SharedBytes("old")}, now_);
    reply(0, both.at(1), ErrorCode::ok);
  }
  void reconnect() {
    dispatcher_->disconnected(0, now_);
    dispatcher_->connected(0, now_);
    pass(milliseconds(10));
  }
  // Answers the question for the cluster, which must be all that is sent.
  kv::Consistency tell(std::uint64_t cluster, const char* instance,
                       ErrorCode code = ErrorCode::ok) {
    const auto requests = packet(0);
    EXPECT_EQ(requests.size(), 1U);
    const auto& question = std::get<wire::GetRequest>(requests.at(0));
    EXPECT_EQ(question.key.view(), kv::kIdBaseKey);
    dispatcher_->heard_from(0, ClusterId(cluster));
    dispatcher_->replied(
        0, wire::ValueReply{.id = question.id, .code = code, .value = SharedBytes(instance)}, now_);
    return question.consistency;
  }
  void expect_unsent(const Call& call, ErrorCode code) {
    EXPECT_TRUE(ids(0).empty());
    ASSERT_TRUE(call.end);
    EXPECT_EQ(call.end->code, code);
  }
};

TEST_F(ReplacedCluster, ATiedCallEndsAtAnotherNameOrInstance) {
  for (const auto& [cluster, instance] : {std::pair(2U, "old"), std::pair(1U, "new")}) {
    reconnect();
    const auto call = get("k");
    EXPECT_EQ(tell(cluster, instance), kv::Consistency::local);
    expect_unsent(*call, ErrorCode::pruned);
  }
}

TEST_F(ReplacedCluster, ANodeThatLagsIsNotTakenForOne) {
  reconnect();
  const auto call = get("k");
  tell(1, "", ErrorCode::not_found);
  tell(1, "", ErrorCode::no_quorum);
  EXPECT_TRUE(ids(0).empty()) << "it backs off";
  pass(milliseconds(50));
  tell(1, "old");
  reply(0, ids(0).at(0), ErrorCode::ok);
  EXPECT_EQ(call->end.value().code, ErrorCode::ok);
}

TEST_F(ReplacedCluster, IsNoticedThoughItHasNoInstance) {
  reconnect();
  const auto call = get("k");
  tell(1, "", ErrorCode::not_found);
  EXPECT_EQ(tell(1, "", ErrorCode::not_found), kv::Consistency::linearizable);
  expect_unsent(*call, ErrorCode::pruned);
}

TEST_F(ReplacedCluster, ALostQuestionIsAskedAgain) {
  reconnect();
  put("k");
  EXPECT_EQ(ids(0).size(), 1U);
  pass(milliseconds(3000));
  tell(1, "old");
  EXPECT_EQ(sent(0).size(), 1U);
}

TEST_F(ReplacedCluster, OnlyAWriteThatWasNotSentMovesToANewSession) {
  tie_.reset();
  const auto doubtful = put("sent");
  EXPECT_EQ(sent(0).size(), 1U);
  reconnect();
  const auto fresh = put("unsent");
  tell(1, "new");
  session_ = {};  // the new cluster gives out the same id
  open_session();
  EXPECT_TRUE(doubtful->outcome_unknown);
  const auto moved = sent(0);
  ASSERT_EQ(moved.size(), 1U);
  reply(0, moved[0].id, ErrorCode::ok);
  EXPECT_EQ(fresh->end.value().code, ErrorCode::ok);
}

TEST_F(ReplacedCluster, ClosingEndsNoSessionOfIt) {
  reconnect();
  dispatcher_->close(now_, {LeaseId(1)});
  tell(2, "", ErrorCode::not_found);
  EXPECT_TRUE(ids(0).empty());
  EXPECT_TRUE(dispatcher_->idle());
}

}  // namespace
}  // namespace paxledger::client
