#include "core/engine/state/applied_state.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "unit/engine/engine_fixture.hpp"

namespace paxledger::engine {
namespace {

SharedBytes put(std::uint64_t sequence, const std::string& key, const std::string& value) {
  return SharedBytes(kv::encode_command({kv::Put{key, value}, SessionId(1), Sequence(sequence)}));
}

AppliedState::Applied apply(AppliedState& state, std::uint64_t time,
                            const std::vector<SharedBytes>& commands) {
  const auto batch = decode_batch(encode_batch({Timestamp(time)}, 0, commands));
  EXPECT_TRUE(batch.ok());
  return state.apply_batch(*batch);
}

TEST(AppliedState, ComesToTheSameFromBatchesAndFromBlocks) {
  AppliedState leader(kCluster);
  AppliedState restored(kCluster);
  for (std::uint64_t i = 0; i < 20; ++i) {
    const auto applied =
        i == 0 ? apply(leader, 5, {open_session()}) : apply(leader, 5 + i, {put(i, "k", "v")});
    const auto block = ledger::decode_block(SharedBytes(ledger::encode_block(applied.block)));
    ASSERT_TRUE(block.ok());
    const auto again = restored.apply_block(*block);
    ASSERT_TRUE(again.ok());
    EXPECT_EQ(again->results, applied.results);
  }
  EXPECT_EQ(leader.head(), restored.head());
  EXPECT_EQ(leader.store().revision(), restored.store().revision());
}

TEST(AppliedState, RefusesABlockThatDoesNotLinkAndStaysAsItWas) {
  AppliedState one(kCluster);
  AppliedState two(kCluster);
  apply(one, 1, {open_session()});
  apply(two, 2, {});
  const auto foreign = apply(two, 3, {});
  const auto before = one.head();
  EXPECT_FALSE(one.apply_block(foreign.block).ok());  // right height, other history
  const auto far = apply(two, 4, {});
  EXPECT_FALSE(one.apply_block(far.block).ok());  // a gap
  EXPECT_EQ(one.head(), before);
  EXPECT_EQ(one.store().session_count(), 1u);
}

TEST(AppliedState, SessionsExpireByTheTimeOfTheLeaderAndNotByItsWallClock) {
  AppliedState state(kCluster);
  const auto apply_at = [&](Timestamp wall, std::uint64_t leader_seconds,
                            const std::vector<SharedBytes>& commands) {
    const ledger::Proposal proposal{wall, Round(1), NodeId(1), leader_seconds * 1'000'000};
    state.apply_batch(*decode_batch(encode_batch(proposal, 0, commands)));
  };
  const std::uint64_t day = std::uint64_t{24} * 3600 * 1'000'000;
  apply_at(Timestamp(10 * day), 5, {open_session()});
  apply_at(Timestamp(100 * day), 65, {});
  EXPECT_EQ(state.store().session_count(), 1u) << "silent for the 60 seconds that it asked for";
  apply_at(Timestamp(0), 66, {});
  EXPECT_EQ(state.store().session_count(), 0u);
}

TEST(AppliedState, KnowsRecentHeadsAndForgetsOldOnes) {
  AppliedState state(kCluster);
  std::vector<Digest> hashes{state.head().hash};
  for (std::size_t i = 0; i < AppliedState::kRecentHeads + 10; ++i) {
    hashes.push_back(apply(state, i, {}).block.hash);
  }
  const std::uint64_t height = state.height().value();
  EXPECT_EQ(state.hash_at(Height(height)), hashes[height]);
  EXPECT_EQ(state.hash_at(Height(height - AppliedState::kRecentHeads)),
            hashes[height - AppliedState::kRecentHeads]);
  EXPECT_FALSE(state.hash_at(Height(height - AppliedState::kRecentHeads - 1)).has_value());
  EXPECT_FALSE(state.hash_at(Height(height + 1)).has_value());
}

}  // namespace
}  // namespace paxledger::engine
