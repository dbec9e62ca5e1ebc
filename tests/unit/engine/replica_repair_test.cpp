// A replica that lost blocks, or whose history is disputed.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "unit/engine/replica_fixture.hpp"

namespace paxledger::engine {
namespace {

using std::chrono::milliseconds;

TEST_F(ReplicaTest, ServesNoReadsWhileItRepairs) {
  Recovered damaged(kCluster);
  damaged.damage = "blocks.000001: byte 17";
  damaged.repair_through = Height(4);
  start(std::move(damaged));
  EXPECT_EQ(replica_->status(now_).repair_through, Height(4));
  const auto out = step(ReadsRequested{{{RequestKey(4), kv::Consistency::local,
                                         Lookup{SharedBytes("k")}, now_ + milliseconds(300)}}});
  ASSERT_EQ(out.replies.size(), 1u);
  EXPECT_EQ(code(out.replies.front()), ErrorCode::repairing);
  EXPECT_NE(out.replies.front().message.find("byte 17"), std::string::npos);
}

// It votes once it has applied the missing blocks. But an operator may replace the next disk as
// soon as this node reports that its repair is complete, so the blocks must survive a power failure
// by then.
TEST_F(ReplicaTest, CompletesARepairOnceTheBlocksAreOnDisk) {
  Recovered found(kCluster);
  const auto next = [&](AppliedState& state) {
    return state.apply_batch(*decode_batch(encode_batch({Timestamp(1)}, 0, {}))).block;
  };
  for (int height = 1; height <= 3; ++height) next(found.applied);
  AppliedState peer = found.applied;
  const SharedBytes missing(ledger::encode_block(next(peer)));
  found.log_complete_above = Slot(4);
  start(std::move(found));
  const auto whole = [this] { return !replica_->status(now_).repairing; };
  EXPECT_FALSE(whole());
  paxos::Heartbeat heartbeat;
  heartbeat.head = peer.head();
  for (const NodeId node : {NodeId(2), NodeId(3)}) step(Received{node, heartbeat});
  step(Received{NodeId(2), paxos::Blocks{Height(4), {missing}, peer.head(), false}});
  EXPECT_FALSE(whole());
  EXPECT_EQ(replica_->status(now_).repair_reason,
            "serves no reads until the blocks up to height 4 are on disk");
  EXPECT_EQ(replica_->status(now_).repair_through, Height(4));

  auto out = step(Received{NodeId(2), paxos::Prepare{{Epoch(1), Round(3), NodeId(2)}, Slot(5)}});
  EXPECT_EQ(out.persist.send_after.size(), 1u) << "it votes";
  out = step(ReadsRequested{{{RequestKey(4), kv::Consistency::local, Lookup{SharedBytes("k")},
                              now_ + milliseconds(300)}}});
  ASSERT_EQ(out.replies.size(), 1u);
  EXPECT_EQ(code(out.replies.front()), ErrorCode::repairing);

  // Peers drop a dispute with a node that says `repairing`, which a sync must not cause.
  now_ = now_ + timing_.heartbeat_interval;
  out = step(TimerFired{Timestamp(1)});
  const auto said = std::find_if(out.send_now.begin(), out.send_now.end(), [](const auto& sent) {
    return std::holds_alternative<paxos::Heartbeat>(sent.message);
  });
  ASSERT_NE(said, out.send_now.end());
  EXPECT_FALSE(std::get<paxos::Heartbeat>(said->message).repairing);

  step(BlocksSynced{Height(3)});
  EXPECT_FALSE(whole());
  out = step(BlocksSynced{Height(4)});
  EXPECT_TRUE(whole());
  ASSERT_EQ(out.notices.size(), 1u);
  EXPECT_EQ(out.notices.front().text,
            "the history is complete and on disk up to height 4; votes and serves reads again");
  EXPECT_FALSE(out.sync_blocks);
}

// A peer below the height of the conflict has blocks of both histories. If it counted, a node would
// serve a forged history as soon as another node lags.
TEST_F(ReplicaTest, APeerThatLagsDoesNotConfirmADisputedHistory) {
  Recovered own(kCluster);
  std::vector<paxos::Head> heads;
  for (std::uint64_t height = 1; height <= 4; ++height) {
    const auto batch = encode_batch({Timestamp(height)}, 0, {});
    own.applied.apply_batch(*decode_batch(batch));
    heads.push_back(own.applied.head());
  }
  start(std::move(own));
  const auto hear = [this](NodeId from, const paxos::Head& head) {
    paxos::Heartbeat heartbeat;
    heartbeat.head = head;
    heartbeat.confirmed = head.height;
    step(Received{from, heartbeat});
  };
  paxos::Head other = heads[2];
  other.hash.bytes[0] ^= 1;
  hear(NodeId(2), other);
  EXPECT_TRUE(replica_->status(now_).repairing) << "nobody confirms its history";
  hear(NodeId(3), heads[1]);
  EXPECT_TRUE(replica_->status(now_).repairing) << "block 2 says nothing about block 3";
  hear(NodeId(3), heads[2]);
  EXPECT_FALSE(replica_->status(now_).repairing) << "a majority has the same block 3";
}

TEST_F(ReplicaTest, DoesNotVoteOnWhatItsTrimmedLogAndDamagedBlocksNoLongerTell) {
  Recovered damaged(kCluster);
  damaged.log_complete_above = Slot(4);
  start(std::move(damaged));
  EXPECT_TRUE(replica_->status(now_).non_voting);
  const auto out =
      step(Received{NodeId(2), paxos::Prepare{{Epoch(1), Round(3), NodeId(2)}, Slot(1)}});
  EXPECT_TRUE(out.persist.send_after.empty());
}

}  // namespace
}  // namespace paxledger::engine
