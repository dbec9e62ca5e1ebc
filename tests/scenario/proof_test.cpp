// Proofs and pages. The world verifies each proof, and checks that it is fresh.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "scenario/play.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::seconds;

class Proofs : public testing::Test, public Serving {
 protected:
  Proofs() : Serving(nodes(3)) {}
  void TearDown() override { expect_no_violations(); }

  void write(const std::string& key, const std::string& value) {
    const kv::Command command{kv::Put{key, value}, kSession, Sequence(++sequence_)};
    ASSERT_TRUE(done(world().propose(kOne, command, seconds(5))));
  }

  RequestKey prove(NodeId node, const std::string& key, Height known = {}) {
    return world().prove(node, {.range = kv::KeyRange::of_key(key), .known = known}, seconds(5));
  }

  Height checkpoint_of(RequestKey proof) {
    EXPECT_TRUE(done(proof));
    return reply_to(proof).height;
  }

 private:
  std::uint64_t sequence_ = 0;
};

TEST_F(Proofs, AreFreshAtEveryNodeAndContinueTheCheckpointBefore) {
  Height known;
  for (const NodeId node : world().nodes()) {
    write("a", std::to_string(node.value()));
    const Height written = world().history().height();
    known = checkpoint_of(prove(node, "a", known));
    EXPECT_GT(known, written);
    EXPECT_GE(checkpoint_of(prove(node, "absent", known)), known);
  }
}

TEST_F(Proofs, OfAnUnchangedKeyNeedNoNewCheckpoint) {
  write("a", "1");
  const Height first = checkpoint_of(prove(kTwo, "a"));
  write("b", "2");
  EXPECT_EQ(checkpoint_of(prove(kTwo, "a")), first);
  // A reader cannot force checkpoints by naming one that never was.
  EXPECT_EQ(reply_to(prove(kTwo, "a", Height(1'000'000))).height, first);
}

TEST_F(Proofs, NeedANewCheckpointOnceTheUnusedTreeIsDropped) {
  write("a", "1");
  const Height first = checkpoint_of(prove(kTwo, "a"));
  for (int i = 0; i < 3; ++i) write("b", std::string(1'000'000, 'v'));
  EXPECT_EQ(checkpoint_of(prove(kTwo, "a")), first) << "it is in use";
  run(seconds(11));
  EXPECT_EQ(world().replica(kTwo).applied().logged_checkpoint()->tree.size(), 0U);
  const engine::Reply late = reply_to(world().prove(kTwo, {.at = first}, seconds(5)));
  EXPECT_EQ(std::get<kv::CommandResult>(late.what).code, ErrorCode::pruned);
  EXPECT_GT(checkpoint_of(prove(kTwo, "a")), first);
}

TEST_F(Proofs, ComeFromACheckpointThatTheNextLeaderCompletes) {
  write("a", "1");
  loses = is<paxos::CheckpointVote>;
  const RequestKey proof = prove(kTwo, "a");
  run(seconds(1));
  EXPECT_FALSE(code_of(proof));
  const Height open = world().history().height();
  world().crash(kOne, nullptr);
  loses = {};
  EXPECT_EQ(checkpoint_of(proof), open);
}

TEST_F(Proofs, AreRefusedWhileNoMajoritySigns) {
  loses = is<paxos::CheckpointVote>;
  const RequestKey proof = prove(kOne, "a");
  run(seconds(6));
  EXPECT_EQ(code_of(proof), ErrorCode::no_quorum);
  write("a", "writes go on");
}

using Pages = Proofs;

TEST_F(Pages, OfAScanShowOneStateUntilTheClientPausesTooLong) {
  for (const char* key : {"a", "b", "c", "d"}) write(key, "old");
  const auto scan = [&](const std::string& after, Height at) {
    return world().scan(kTwo, "", after, 1, kv::Consistency::linearizable, seconds(1), at);
  };
  const Height at = reply_to(scan("", {})).height;
  for (const char* key : {"aa", "b", "c"}) write(key, "new");
  for (const char* after : {"a", "b"}) {
    run(seconds(9));
    const engine::Reply reply = reply_to(scan(after, at));
    EXPECT_EQ(std::get<kv::ScanPage>(reply.what).items.at(0).value.view(), "old");
  }
  run(seconds(11));
  EXPECT_EQ(std::get<kv::CommandResult>(reply_to(scan("c", at)).what).code, ErrorCode::pruned);
}

TEST_F(Pages, OfAProofShowOneCheckpointUntilTheClientPausesTooLong) {
  for (const char* key : {"a", "b"}) write(key, "old");
  const RequestKey first = world().prove(kTwo, {.range = {"a", "z"}, .bytes_max = 1}, seconds(5));
  const Height at = checkpoint_of(first);
  const engine::Prove rest{.range = {kv::decode_proof(value_of(first))->range.to, "z"}, .at = at};
  EXPECT_TRUE(rest.range.contains("b"));
  write("b", "new");
  EXPECT_GT(checkpoint_of(prove(kTwo, "b")), at);
  EXPECT_EQ(checkpoint_of(world().prove(kTwo, rest, seconds(5))), at);
  run(seconds(11));
  const engine::Reply late = reply_to(world().prove(kTwo, rest, seconds(5)));
  EXPECT_EQ(std::get<kv::CommandResult>(late.what).code, ErrorCode::pruned);
}

}  // namespace
}  // namespace paxledger::sim
