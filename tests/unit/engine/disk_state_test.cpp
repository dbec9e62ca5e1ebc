// What a replica does when its disk is full, or does not keep up with the blocks.
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/engine/replica.hpp"
#include "core/engine/writes/batch.hpp"
#include "unit/engine/engine_fixture.hpp"

namespace paxledger::engine {
namespace {

constexpr NodeId kOne{1};
constexpr NodeId kTwo{2};
constexpr NodeId kThree{3};
constexpr DiskChanged kFull{.backlogged = false, .full = true};

// Node 1 of three; the test speaks for the others.
class DiskState : public testing::Test {
 protected:
  DiskState()
      : replica_(paxos::Membership({kOne, kTwo, kThree}), settings(), Recovered(kCluster), Seed{1},
                 now_) {}

  static Settings settings() {
    Settings settings;
    settings.id_base = 0;
    settings.self = kOne;
    settings.cluster = kCluster;
    return settings;
  }
  // Records are durable at once.
  Output step(Input input) {
    Output out;
    replica_.step(std::move(input), now_, out);
    if (!out.persist.empty()) replica_.step(Persisted{out.persist.ticket, {}}, now_, out);
    return out;
  }
  void hear(NodeId from, bool disk_full) {
    paxos::Heartbeat heartbeat;
    heartbeat.promised = replica_.promised();
    heartbeat.hears_leader = replica_.role() == Role::leader;
    heartbeat.leader = heartbeat.hears_leader ? kOne : kNobody;
    heartbeat.head = replica_.applied().head();
    heartbeat.disk_full = disk_full;
    step(Received{from, heartbeat});
  }
  // Whether it runs for leader within a second of hearing both peers, which then vote for it.
  bool runs(bool peers_are_full = false) {
    for (const Instant end = now_ + std::chrono::seconds(1); now_ < end;) {
      now_ = std::max(now_, replica_.next_deadline());
      hear(kTwo, peers_are_full);
      hear(kThree, peers_are_full);
      for (const auto& sent : step(TimerFired{}).send_now) {
        const auto* asked = std::get_if<paxos::PreVote>(&sent.message);
        if (asked == nullptr) continue;
        step(Received{kTwo, paxos::PreVoteReply{asked->ballot, true, {}}});
        step(Received{kTwo, paxos::Promise{asked->ballot, Slot(1), Slot(1), true, Slot(0), {}}});
        return true;
      }
    }
    return false;
  }
  std::optional<kv::CommandResult> propose() {
    const kv::Command command{kv::OpenSession{60'000}, SessionId(1)};
    const auto out = step(CommandsReceived{
        {{RequestKey(1), SharedBytes(kv::encode_command(command)), now_ + std::chrono::seconds(1)}},
        {}});
    if (out.replies.empty()) return std::nullopt;
    return std::get<kv::CommandResult>(out.replies.front().what);
  }

  Instant now_{std::chrono::seconds(5)};
  Replica replica_;
};

TEST_F(DiskState, TakesNoBlocksAndNoValuesWhileTheDiskIsBehind) {
  const paxos::Ballot ballot{Epoch(1), Round(1), kTwo};
  const paxos::Accept accept{ballot, Slot(1), encode_batch({}, 0, {}), Slot(0)};
  step(DiskChanged{.backlogged = true, .full = false});
  EXPECT_TRUE(step(Received{kTwo, accept}).persist.empty());
  AppliedState other(kCluster);
  const auto batch = decode_batch(accept.value);
  const auto block = other.apply_batch(*batch).block;
  const paxos::Blocks blocks{Height(1), {SharedBytes(ledger::encode_block(block))}, other.head()};
  EXPECT_TRUE(step(Received{kTwo, blocks}).new_blocks.empty());

  step(DiskChanged{});
  EXPECT_FALSE(step(Received{kTwo, accept}).persist.empty());
  now_ = now_ + std::chrono::seconds(1);  // for every peer to report its head
  EXPECT_EQ(step(Received{kTwo, blocks}).new_blocks.size(), 1U);
}

TEST_F(DiskState, LetsANodeWithRoomLead) {
  ASSERT_TRUE(runs());
  ASSERT_EQ(replica_.role(), Role::leader);
  step(kFull);
  step(TimerFired{});
  EXPECT_EQ(replica_.role(), Role::follower);
  EXPECT_FALSE(runs());
  step(DiskChanged{});
  EXPECT_TRUE(runs());
}

TEST_F(DiskState, LeadsForReadsAndRefusesWritesWhereNoMajorityHasRoom) {
  step(kFull);
  ASSERT_TRUE(runs(true));
  ASSERT_EQ(replica_.role(), Role::leader);
  const auto refused = propose();
  ASSERT_TRUE(refused.has_value());
  EXPECT_EQ(refused->code, ErrorCode::overloaded);
  step(TimerFired{});
  EXPECT_EQ(replica_.role(), Role::leader);

  hear(kTwo, false);
  hear(kThree, false);
  EXPECT_EQ(propose(), std::nullopt) << "two of three have room again";
}

}  // namespace
}  // namespace paxledger::engine
