#include "core/engine/checkpoints/snapshot.hpp"

#include <gtest/gtest.h>

#include "core/engine/membership/membership_change.hpp"
#include "core/engine/state/replay.hpp"
#include "core/kv/state_keys.hpp"
#include "core/ledger/signed_note.hpp"
#include "engine_fixture.hpp"

namespace paxledger::engine {
namespace {

class SnapshotTest : public ::testing::Test {
 protected:
  SnapshotTest() { apply(encode_change(paxos::Membership::of(1))); }

  AppliedState::Applied apply(const SharedBytes& command) {
    time_us += 40'000;
    const ledger::Proposal proposal{Timestamp(time_us), Round(1), NodeId(1), time_us};
    auto applied = state.apply_batch(*decode_batch(encode_batch(proposal, 0, {command})));
    blocks.push_back(applied.block);
    return applied;
  }
  // Returns the block that logs it.
  ledger::Block take_checkpoint() {
    apply(kv::leader_command(kv::BeginCheckpoint{}));
    ledger::SignedCheckpoint record = state.open_checkpoint()->record;
    record.checkpoint.state = state.open_checkpoint()->tree.digest();
    record.signatures = {{NodeId(1), std::string(32, 'k'), std::string(64, 's')}};
    return apply(kv::leader_command(kv::LogCheckpoint{encode_checkpoint(record)})).block;
  }
  // Sessions are opened, used twice with one sequence, closed, and left to expire.
  SharedBytes draw_command() {
    using kv::CommandKind;
    const std::uint64_t last = state.store().last_session().value();
    kv::Layout command{.kind = CommandKind::open_session, .session = SessionId(1)};
    const std::string key = std::to_string(prng.below(9));
    if (last > 4 && !prng.chance(1, 9)) {
      command = {CommandKind::close_session, SessionId(last - prng.below(4)),
                 Sequence(prng.between(3, 9)), Sequence(prng.below(3))};
      if (!prng.chance(1, 20)) {
        command.kind = prng.chance(1, 4) ? CommandKind::remove : CommandKind::put;
        command.key = key;
        command.receipt = command.kind == CommandKind::put && prng.chance(1, 9);
      }
    }
    return SharedBytes(kv::encode_layout(command));
  }
  // Flips a bit of byte number `flipped`, if there are so many.
  static Result<AppliedState> restore(const StateCopy& copy, std::size_t flipped = SIZE_MAX) {
    SnapshotDecoder decoder(kCluster);
    for (SnapshotEncoder encoder(copy, 200); auto piece = encoder.next();) {
      if (flipped < piece->size()) (*piece)[flipped] ^= 1;
      flipped -= piece->size();
      if (const auto added = decoder.add(*piece); !added) return added.error();
    }
    return decoder.finish();
  }

  AppliedState state{kCluster};
  std::vector<ledger::Block> blocks;
  Prng prng{Seed{1}};
  std::uint64_t time_us = 0;
};

TEST_F(SnapshotTest, ARestoredStateContinuesAsTheOriginal) {
  for (int round = 0; round < 100; ++round) {
    const ledger::Block logged = take_checkpoint();
    AppliedState restored = *restore(*state.logged_checkpoint());
    EXPECT_TRUE(restored.is_unconfirmed());
    ASSERT_TRUE(restored.apply_block(logged));
    EXPECT_FALSE(restored.is_unconfirmed() || restored.wrong_at());
    for (int i = 0; i < 30; ++i) {
      const auto applied = apply(draw_command());
      ASSERT_EQ(restored.apply_block(applied.block)->results, applied.results);
    }
    ASSERT_TRUE(restored.apply_block(apply(kv::leader_command(kv::BeginCheckpoint{})).block));
    ASSERT_EQ(restored.store().tree().digest(), state.store().tree().digest());
    take_checkpoint();
  }
}

TEST_F(SnapshotTest, ALargeOneIsHashedInParts) {
  take_checkpoint();
  StateCopy copy = *state.logged_checkpoint();
  for (int i = 0; i < 4000; ++i) {
    copy.tree.write(std::to_string(prng.next()), std::string(4096, 'v'), Revision(1));
  }
  copy.record.checkpoint.state = copy.tree.digest();
  std::vector<Digest> parts;
  SnapshotDecoder decoder(kCluster, [&](const kv::Tree& part) { parts.push_back(part.digest()); });
  for (SnapshotEncoder encoder(copy, 100'000); const auto piece = encoder.next();) {
    ASSERT_TRUE(decoder.add(*piece));
  }
  const AppliedState restored = decoder.finish().value();
  EXPECT_EQ(parts.size(), 2U);
  EXPECT_EQ(restored.store().tree().size(), copy.tree.size());
  EXPECT_EQ(restored.store().tree().encoded_bytes(), copy.tree.encoded_bytes());
}

TEST_F(SnapshotTest, ARepeatedPieceIsDamage) {
  take_checkpoint();
  SnapshotEncoder encoder(*state.logged_checkpoint(), 1);
  SnapshotDecoder decoder(kCluster);
  ASSERT_TRUE(decoder.add(*encoder.next()));
  const std::string piece = *encoder.next();
  ASSERT_TRUE(decoder.add(piece));
  EXPECT_EQ(decoder.add(piece).error().code, ErrorCode::damaged);
}

TEST_F(SnapshotTest, AReplayKeepsTheTreesOfTheLastCheckpointsOnly) {
  const auto digest_of = [](const std::optional<StateCopy>& copy) {
    return copy ? copy->tree.digest() : Digest();
  };
  for (int step = 0; step < 200; ++step) {
    if (prng.chance(1, 9)) take_checkpoint();
    if (prng.chance(1, 9)) apply(kv::leader_command(kv::BeginCheckpoint{}));
    if (prng.chance(1, 9) && state.logged_checkpoint()) {  // a new leader repeats it
      apply(kv::leader_command(
          kv::LogCheckpoint{encode_checkpoint(state.logged_checkpoint()->record)}));
    }
    if (prng.chance(2, 3)) apply(draw_command());

    AppliedState replayed(kCluster);
    Replay replay(replayed, [](const auto& task) { task(); });
    for (const ledger::Block& block : blocks) replay.add(block);
    ASSERT_EQ(digest_of(replayed.logged_checkpoint()), Digest());
    replay.flush();
    ASSERT_EQ(replayed.store().tree().digest(), state.store().tree().digest());
    ASSERT_EQ(digest_of(replayed.logged_checkpoint()), digest_of(state.logged_checkpoint()));
    ASSERT_EQ(digest_of(replayed.open_checkpoint()), digest_of(state.open_checkpoint()));
  }
}

TEST_F(SnapshotTest, AReplayWithLittleMemoryLetsFewBlocksWait) {
  for (int i = 0; i < 100; ++i) apply(draw_command());
  AppliedState replayed(kCluster);
  Replay replay(replayed, [](const auto& task) { task(); }, {.pending_bytes_max = 2000});
  for (const ledger::Block& block : blocks) replay.add(block);
  EXPECT_GT(replayed.height().value() + 10, state.height().value());
}

TEST_F(SnapshotTest, ACheckpointThatNeverBeganDoesNotMakeAReplayedStateWrong) {
  take_checkpoint();
  ledger::SignedCheckpoint record = state.logged_checkpoint()->record;
  record.checkpoint.height = state.height();
  apply(kv::leader_command(kv::LogCheckpoint{encode_checkpoint(record)}));
  AppliedState replayed(kCluster);
  Replay replay(replayed, [](const auto& task) { task(); });
  for (const ledger::Block& block : blocks) replay.add(block);
  replay.flush();
  replayed.check_state();
  EXPECT_FALSE(replayed.wrong_at());
}

TEST_F(SnapshotTest, AnyChangedByteIsFoundWithoutAChecksum) {
  for (int i = 0; i < 30; ++i) apply(draw_command());
  take_checkpoint();
  const StateCopy& copy = *state.logged_checkpoint();
  // A node takes the signatures from the log, not from its snapshot.
  const std::size_t signatures = ledger::encode_checkpoint({copy.record.checkpoint, {}}).size();
  const std::size_t entries = ledger::encode_checkpoint(copy.record).size();
  for (std::size_t i = 0; i < entries + copy.tree.encoded_bytes(); ++i) {
    if (i == signatures) i = entries;
    ASSERT_FALSE(restore(copy, i)) << i;
  }
}

TEST_F(SnapshotTest, TheLogContradictsAConsistentForgery) {
  const ledger::Block logged = take_checkpoint();
  StateCopy forged = *state.logged_checkpoint();
  forged.tree.write("mallory", "admin", Revision(1));
  forged.record.checkpoint.state = forged.tree.digest();
  AppliedState restored = *restore(forged);
  ASSERT_TRUE(restored.apply_block(logged));
  EXPECT_EQ(restored.wrong_at(), forged.height());
}

TEST_F(SnapshotTest, ANodeThatKnowsTheKeysDoesNotTrustTheSenderAlone) {
  const auto signed_by = [this](std::uint32_t node, std::uint8_t secret) {
    const ledger::Checkpoint checkpoint{kCluster, state.checkpoint_height()};
    return ledger::SignedCheckpoint{checkpoint, {sign(checkpoint, NodeId(node), Digest{{secret}})}};
  };
  const auto accepts = [this](const ledger::SignedCheckpoint& record) {
    return is_vouched_for(encode_checkpoint(record), state, NodeId(3), NodeId(1));
  };
  apply(encode_change({Epoch(2), paxos::Membership::of(3).voters()}));
  for (const std::uint8_t node : {std::uint8_t{1}, std::uint8_t{2}}) {
    EXPECT_TRUE(accepts(signed_by(1, 1)));
    apply(kv::leader_command(kv::BeginCheckpoint{}));
    apply(kv::leader_command(kv::LogCheckpoint{encode_checkpoint(signed_by(node, node))}));
  }
  EXPECT_FALSE(accepts(signed_by(1, 1)));
  EXPECT_FALSE(accepts(signed_by(2, 9)));
  ledger::SignedCheckpoint record = signed_by(2, 2);
  EXPECT_TRUE(accepts(record));
  record.checkpoint.state.bytes[0] ^= 1;
  EXPECT_FALSE(accepts(record));
}

TEST_F(SnapshotTest, ConsistencyProofsReachBackABoundedNumberOfCheckpoints) {
  take_checkpoint();
  const Height first = state.checkpoint_height();
  take_checkpoint();
  const ledger::Checkpoint second = state.logged_checkpoint()->record.checkpoint;
  for (std::uint64_t i = 1; i < AppliedState::kSummariesMax; ++i) take_checkpoint();
  const StateCopy& newest = *state.logged_checkpoint();
  EXPECT_TRUE(
      verify_extends(second, newest.record.checkpoint, *prove_consistency(newest, second.height)));
  EXPECT_EQ(prove_consistency(newest, first).error().code, ErrorCode::pruned);
  EXPECT_EQ(*prove_consistency(newest, second.height.next()), "");
}

}  // namespace
}  // namespace paxledger::engine
