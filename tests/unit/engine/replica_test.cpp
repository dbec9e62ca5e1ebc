// A single replica, seen from its caller. How replicas play together: tests/scenario.
#include "core/engine/replica.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "core/engine/writes/batch.hpp"
#include "unit/engine/replica_fixture.hpp"

namespace paxledger::engine {
namespace {

using std::chrono::milliseconds;

TEST_F(ReplicaTest, SaysNoQuorumBeforeTheDeadlineWhenItIsAlone) {
  EXPECT_TRUE(propose(1, open_session(), milliseconds(500)).replies.empty());
  const auto replies = pass(milliseconds(500));
  ASSERT_EQ(replies.size(), 1u);
  EXPECT_EQ(replies.front().request, RequestKey(1));
  EXPECT_EQ(code(replies.front()), ErrorCode::no_quorum);
}

TEST_F(ReplicaTest, AnswersAMalformedCommandAtOnce) {
  const auto out = propose(1, SharedBytes("no command"), milliseconds(500));
  ASSERT_EQ(out.replies.size(), 1u);
  EXPECT_EQ(code(out.replies.front()), ErrorCode::bad_request);
}

TEST_F(ReplicaTest, AnswersALinearizableReadWithNoQuorumWhenItIsAlone) {
  const auto out = step(ReadsRequested{{{RequestKey(4), kv::Consistency::linearizable,
                                         Lookup{SharedBytes("k")}, now_ + milliseconds(300)}}});
  EXPECT_TRUE(out.replies.empty());
  const auto replies = pass(milliseconds(300));
  ASSERT_EQ(replies.size(), 1u);
  EXPECT_EQ(code(replies.front()), ErrorCode::no_quorum);
}

TEST_F(ReplicaTest, AnswersALocalReadAtOnceAndSaysFromWhichHeight) {
  Recovered recovered(kCluster);
  const SharedBytes raise = kv::leader_command(kv::RaiseVersion{kVersionMin});
  (void)recovered.applied.apply_batch(*decode_batch(encode_batch({}, 0, {raise})));
  start(std::move(recovered));
  const auto out = step(ReadsRequested{{{RequestKey(4), kv::Consistency::local,
                                         Lookup{SharedBytes("k")}, now_ + milliseconds(300)}}});
  ASSERT_EQ(out.replies.size(), 1u);
  EXPECT_EQ(code(out.replies.front()), ErrorCode::not_found);
  EXPECT_EQ(out.replies.front().height, Height(1));
}

TEST_F(ReplicaTest, SendsAPromiseOnlyAfterItsRecord) {
  const paxos::Ballot ballot{Epoch(1), Round(3), NodeId(2)};
  const auto out = step(Received{NodeId(2), paxos::Prepare{ballot, Slot(1)}});
  for (const auto& envelope : out.send_now) {
    EXPECT_FALSE(std::holds_alternative<paxos::Promise>(envelope.message));
  }
  ASSERT_EQ(out.persist.send_after.size(), 1u);
  EXPECT_TRUE(std::holds_alternative<paxos::Promise>(out.persist.send_after.front().message));
  ASSERT_EQ(out.persist.records.size(), 1u);
  EXPECT_EQ(std::get<paxos::PromiseRecord>(out.persist.records.front()).ballot, ballot);
}

TEST_F(ReplicaTest, RefusesAnAcceptBelowItsPromise) {
  step(Received{NodeId(2), paxos::Prepare{{Epoch(1), Round(3), NodeId(2)}, Slot(1)}});
  const auto out = step(Received{
      NodeId(3),
      paxos::Accept{
          {Epoch(1), Round(2), NodeId(3)}, Slot(1), encode_batch({Timestamp(1)}, 0, {}), Slot(0)}});
  EXPECT_TRUE(out.persist.records.empty());
  ASSERT_FALSE(out.send_now.empty());
  EXPECT_TRUE(std::holds_alternative<paxos::Nack>(out.send_now.front().message));
}

TEST_F(ReplicaTest, DoesNotAcceptAValueThatIsNoBatch) {
  const auto out = step(Received{
      NodeId(2),
      paxos::Accept{{Epoch(1), Round(1), NodeId(2)}, Slot(1), SharedBytes("garbage"), Slot(0)}});
  EXPECT_TRUE(out.persist.records.empty());
  EXPECT_TRUE(out.persist.send_after.empty());
}

TEST_F(ReplicaTest, IgnoresABallotOfAnotherNode) {
  const paxos::Ballot foreign{Epoch(1), Round(9), NodeId(3)};
  auto out = step(Received{NodeId(2), paxos::Prepare{foreign, Slot(1)}});
  EXPECT_TRUE(out.persist.records.empty());
  out = step(Received{
      NodeId(2), paxos::Accept{foreign, Slot(1), encode_batch({Timestamp(1)}, 0, {}), Slot(0)}});
  EXPECT_TRUE(out.persist.records.empty());
}

TEST_F(ReplicaTest, IgnoresMessagesOfUnknownNodesAndOfItself) {
  const auto before = replica_->status(now_).promised;
  step(Received{NodeId(9), paxos::Prepare{{Epoch(1), Round(9), NodeId(9)}, Slot(1)}});
  step(Received{NodeId(1), paxos::Prepare{{Epoch(1), Round(9), NodeId(1)}, Slot(1)}});
  EXPECT_EQ(replica_->status(now_).promised, before);
}

// With heartbeats far apart, deadlines must have timers of their own.
class SlowHeartbeatTest : public ReplicaTest {
 protected:
  static constexpr Timing kTiming{std::chrono::seconds(1), std::chrono::seconds(8),
                                  std::chrono::seconds(3)};

  SlowHeartbeatTest() : ReplicaTest(3, kTiming) { (void)pass(milliseconds(3)); }

  Output look_up(std::uint64_t key, Duration timeout) {
    return step(ReadsRequested{{{RequestKey(key), kv::Consistency::linearizable,
                                 Lookup{SharedBytes("k")}, now_ + timeout}}});
  }
};

TEST_F(SlowHeartbeatTest, AnswersCommandsAndReadsByTheirDeadlines) {
  EXPECT_TRUE(propose(1, open_session(), milliseconds(600)).replies.empty());
  EXPECT_TRUE(look_up(2, milliseconds(500)).replies.empty());
  (void)pass(milliseconds(10));
  EXPECT_TRUE(propose(3, open_session(), milliseconds(30)).replies.empty());
  EXPECT_TRUE(look_up(4, milliseconds(20)).replies.empty());
  EXPECT_EQ(pass(milliseconds(30)).size(), 2u);
  EXPECT_TRUE(pass(milliseconds(300)).empty());
  EXPECT_EQ(pass(milliseconds(260)).size(), 2u);
}

TEST_F(SlowHeartbeatTest, AsksForNoTimerOnceNobodyWaits) {
  (void)look_up(1, milliseconds(100));
  (void)propose(2, open_session(), milliseconds(100));
  EXPECT_EQ(pass(milliseconds(100)).size(), 2u);
  // The next heartbeat is due one second after the first.
  EXPECT_GT(replica_->next_deadline(), now_ + milliseconds(800));
}

class LonelyReplicaTest : public ReplicaTest {
 protected:
  LonelyReplicaTest() : ReplicaTest(1) {}

  // Lets the replica lead, completing its writes at once.
  void lead() {
    for (int i = 0; i < 20 && replica_->status(now_).role != Role::leader; ++i) {
      now_ = std::max(now_, replica_->next_deadline());
      complete(step(TimerFired{Timestamp(1)}));
    }
  }
  void complete(const Output& out) {
    if (!out.persist.empty()) complete(step(Persisted{out.persist.ticket, Timestamp(1)}));
  }
};

TEST_F(LonelyReplicaTest, AnswersOnlyOnceTheCommandIsDurable) {
  lead();
  const auto asked = propose(1, open_session(), milliseconds(500));
  EXPECT_TRUE(asked.replies.empty());
  EXPECT_TRUE(asked.new_blocks.empty());
  ASSERT_FALSE(asked.persist.empty());
  const auto done = step(Persisted{asked.persist.ticket, Timestamp(1)});
  ASSERT_EQ(done.replies.size(), 1u);
  EXPECT_EQ(code(done.replies.front()), ErrorCode::ok);
  EXPECT_EQ(done.new_blocks.size(), 1u);
}

TEST_F(LonelyReplicaTest, SaysWhatBecameOfASessionThatItDoesNotKnow) {
  lead();
  const kv::Command put{kv::Put{"k"}, SessionId(99), Sequence(1)};
  const auto asked = propose(1, SharedBytes(kv::encode_command(put)), milliseconds(500));
  const auto done = step(Persisted{asked.persist.ticket, Timestamp(1)});
  ASSERT_EQ(done.replies.size(), 1u);
  EXPECT_EQ(code(done.replies.front()), ErrorCode::session_expired);
  EXPECT_NE(done.replies.front().message.find("no such session"), std::string::npos);
}

TEST_F(LonelyReplicaTest, SaysTimeoutNotFailureWhenTheOutcomeIsUnknown) {
  lead();
  const auto asked = propose(1, open_session(), milliseconds(500));
  const auto replies = pass(milliseconds(500));  // the disk does not answer
  ASSERT_EQ(replies.size(), 1u);
  EXPECT_EQ(code(replies.front()), ErrorCode::timeout);
  // The late decision is not answered a second time.
  EXPECT_TRUE(step(Persisted{asked.persist.ticket, Timestamp(1)}).replies.empty());
}

// Node 2 agrees to everything at once; node 3 is silent.
class LeaderTest : public ReplicaTest {
 protected:
  void lead() {
    for (int i = 0; i < 20 && replica_->role() != Role::leader; ++i) {
      hear_peer();
      now_ = std::max(now_, replica_->next_deadline());
      agree(step(TimerFired{Timestamp(1)}));
    }
    ASSERT_EQ(replica_->role(), Role::leader);
    hear_peer();
  }
  Output hear_peer(Incarnation incarnation = kFirstIncarnation) {
    paxos::Heartbeat heartbeat;
    heartbeat.promised = replica_->promised();
    heartbeat.head = replica_->applied().head();
    heartbeat.versions = replica_->status(now_).versions;
    heartbeat.hears_leader = replica_->role() == Role::leader;
    heartbeat.leader = heartbeat.hears_leader ? NodeId(1) : kNobody;
    return step(Received{NodeId(2), heartbeat, incarnation});
  }
  // Time passes while node 2 sends heartbeats of this incarnation.
  void hear_peer_for(Duration time, Incarnation incarnation = kFirstIncarnation) {
    const Instant end = now_ + time;
    while (now_ < end) {
      agree(hear_peer(incarnation));
      now_ = std::max(now_, replica_->next_deadline());
      agree(step(TimerFired{Timestamp(1)}));
    }
  }
  // The disk of node 1 and node 2 do what `out` requests.
  void agree(const Output& out) {
    replies_.insert(replies_.end(), out.replies.begin(), out.replies.end());
    if (!out.persist.empty()) agree(step(Persisted{out.persist.ticket, Timestamp(1)}));
    for (const auto& [to, message] : out.send_now) {
      if (to == NodeId(2)) agree_to(message);
    }
  }
  void agree_to(const paxos::Message& message) {
    if (const auto* asked = std::get_if<paxos::PreVote>(&message)) {
      answer(paxos::PreVoteReply{asked->ballot, true, {}});
    } else if (const auto* prepare = std::get_if<paxos::Prepare>(&message)) {
      answer(paxos::Promise{prepare->ballot, prepare->first, prepare->first, true, {}, {}});
    } else if (const auto* accept = std::get_if<paxos::Accept>(&message)) {
      answer(paxos::Accepted{accept->ballot, accept->slot});
    }
  }
  void answer(const paxos::Message& message) { agree(step(Received{NodeId(2), message})); }

  // What becomes of a wish for these voters: the reason why not, or "" while it is carried out.
  std::string want(std::initializer_list<std::uint32_t> nodes, Epoch epoch = Epoch(1)) {
    VotersWanted wanted{RequestKey(1), epoch, {}, now_ + std::chrono::seconds(5)};
    for (const std::uint32_t node : nodes) wanted.nodes.emplace_back(node);
    Output out = step(std::move(wanted));
    return out.replies.empty() ? "" : out.replies.front().message;
  }

  std::vector<Reply> replies_;
};

TEST_F(LeaderTest, SaysWhyNodesCannotBeTheVoters) {
  EXPECT_EQ(want({1, 2}), "only the leader changes the voters");
  lead();
  hear_peer_for(std::chrono::seconds(1));
  EXPECT_EQ(want({}), "a cluster needs a voter");
  EXPECT_EQ(want({1, 2, 9}), "node 9 is not in the configuration of the leader");
  EXPECT_EQ(want({1, 3}), "only 1 of these 2 nodes can be reached: they would have no majority");
  EXPECT_EQ(want({1, 2}, Epoch(2)),
            "the voters changed; run `paxledger member list`, and try again");
  EXPECT_EQ(want({1, 2}), "");
  EXPECT_EQ(want({1}), "another change of the voters is in progress");
}

TEST_F(LeaderTest, AnswersAnOperatorOnceTheNewVotersHaveALeader) {
  lead();
  hear_peer_for(std::chrono::seconds(1));
  agree(step(VotersWanted{RequestKey(1), Epoch(1), {NodeId(2)}, now_ + std::chrono::minutes(1)}));
  hear_peer_for(std::chrono::seconds(1));
  ASSERT_EQ(replica_->applied().membership().epoch(), Epoch(2));
  EXPECT_TRUE(replies_.empty()) << "node 2 may not know of the change yet";
  paxos::Heartbeat leading;
  leading.promised = {Epoch(2), Round(9), NodeId(2)};
  leading.leading = true;
  agree(step(Received{NodeId(2), leading, kFirstIncarnation}));
  ASSERT_EQ(replies_.size(), 1u);
  EXPECT_EQ(code(replies_.front()), ErrorCode::ok);
}

TEST_F(LeaderTest, ReplacesANodeThatReturnsAsANewIncarnation) {
  lead();
  const Incarnation next(77);
  hear_peer_for(std::chrono::seconds(1), next);
  const paxos::Membership& now = replica_->applied().membership();
  EXPECT_EQ(now.epoch(), Epoch(2));
  EXPECT_EQ(now.voters(), (std::vector<paxos::Member>{{NodeId(1), kFirstIncarnation},
                                                      {NodeId(2), next},
                                                      {NodeId(3), kFirstIncarnation}}));
}

TEST_F(LeaderTest, ConfirmsNoReadsOnceItHasProposedAChange) {
  const auto probes_for_a_read = [this] {
    const Output out = step(ReadsRequested{{{RequestKey(4), kv::Consistency::linearizable,
                                             Lookup{SharedBytes("k")}, now_ + milliseconds(300)}}});
    return std::ranges::any_of(out.send_now, [](const auto& envelope) {
      return std::holds_alternative<paxos::ReadProbe>(envelope.message);
    });
  };
  lead();
  hear_peer_for(std::chrono::seconds(1));
  ASSERT_TRUE(probes_for_a_read());
  hear_peer_for(std::chrono::seconds(1));
  ASSERT_EQ(want({1, 2}), "");
  EXPECT_FALSE(probes_for_a_read());
}

TEST_F(LeaderTest, AsksANodeThatItHearsToTakeOver) {
  lead();
  const Output out = step(HandOver{});
  ASSERT_EQ(out.send_now.size(), 1u);
  EXPECT_EQ(out.send_now.front().to, NodeId(2));
  EXPECT_TRUE(std::holds_alternative<paxos::TakeOver>(out.send_now.front().message));
}

}  // namespace
}  // namespace paxledger::engine
