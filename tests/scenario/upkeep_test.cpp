// The history survives damage on all nodes, and disks that are replaced in turn.
#include <gtest/gtest.h>

#include "disk/upkeep/status.hpp"
#include "scenario/play.hpp"
#include "sim/checks/last_copy.hpp"

namespace paxledger::sim {
namespace {

// Three nodes with many small files, which have pruned their first blocks.
class KeptHistory : public Play {
 public:
  static constexpr Height kFirst{20};

  KeptHistory() : Play(options()) {
    elect(kOne);
    run(std::chrono::seconds(2));
    const auto opened = reply_to(propose({kv::OpenSession{kv::kSessionMillisecondsMax}, kSession}));
    session_ = kv::decode_session_id(std::get<kv::CommandResult>(opened.what).value.view());
    for (int i = 0; i < 60; ++i) send(kv::Put{"key" + std::to_string(i % 7), std::to_string(i)});
    send(kv::Prune{kFirst});
    run(std::chrono::seconds(20));
  }

  // Node 1 proposes many slots that no other node sees, and node 2 takes over.
  void strand_proposals() {
    loses = across({kOne});
    for (std::uint64_t opening = 100; opening < 140; ++opening) {
      (void)propose({kv::OpenSession{kv::kSessionMillisecondsMax}, SessionId(opening)});
      run(std::chrono::milliseconds(5));
    }
    world().kill(kOne, nullptr);
    elect(kTwo);
    loses = nullptr;
    world().restart(kOne);
    run(std::chrono::seconds(2));
  }

  void send(const kv::Operation& operation) {
    sequence_ = sequence_.next();
    EXPECT_TRUE(done(propose({operation, session_, sequence_})));
  }

  void expect_whole_history() {
    for (const NodeId node : world().nodes()) {
      EXPECT_EQ(world().disk(node).first_block(), kFirst);
      EXPECT_EQ(world().upkeep_status(node).copies, 3U);
      const Inventory files = world().disk(node).inventory();
      EXPECT_EQ(files.damage.second, "");
      EXPECT_TRUE(world().read_history(node, kFirst, true).ok()) << files.text();
    }
    expect_no_violations();
  }

 private:
  static Options options() {
    Options options = nodes(3);
    options.limits.checkpoint_bytes = 1000;
    options.disk = {.block_file_bytes = 1000, .index_changes = 8, .compressed_piece_bytes = 500};
    return options;
  }

  RequestKey propose(const kv::Command& command) {
    return world().propose(kOne, command, std::chrono::seconds(5));
  }

  SessionId session_;
  Sequence sequence_;
};

TEST(PrunedHistory, HealsAfterDamageOnAllNodes) {
  KeptHistory play;
  Prng random(Seed{1});
  for (const NodeId node : play.world().nodes()) {
    for (int i = 0; i < 5; ++i) play.world().rot(node, random);
    ASSERT_TRUE(play.world().disk(node).is_damaged());
  }
  for (const NodeId node : play.world().nodes()) play.world().verify(node);
  play.run(std::chrono::seconds(20));
  play.expect_whole_history();
}

TEST(PrunedHistory, OutlivesAllDisks) {
  KeptHistory play;
  for (const NodeId node : play.world().nodes()) {
    play.lose_disk(node);
    ASSERT_TRUE(play.votes_again(node));
    play.run(std::chrono::seconds(10));
  }
  play.expect_whole_history();
}

TEST(PrunedHistory, LeavesALogWithProposalsThatWereNeverChosen) {
  KeptHistory play;
  play.strand_proposals();
  const Height before = play.world().history().height();
  play.send(kv::Prune{Height(40)});
  const auto has_pruned = [&] { return play.world().upkeep_status(kOne).pruned > before; };
  EXPECT_TRUE(play.reach(has_pruned, std::chrono::seconds(60)));

  // The checkpoints end with that.
  const Height after = play.world().history().height();
  EXPECT_GT(after.value(), before.value() + 30);
  play.run(std::chrono::seconds(10));
  EXPECT_EQ(play.world().history().height(), after);
  play.expect_no_violations();
}

// Such a node may apply the erased blocks again, from a peer that has not pruned yet.
TEST(PrunedHistory, IsNotClaimedByANodeThatHasLostItsSnapshots) {
  KeptHistory play;
  World& world = play.world();
  ASSERT_GT(world.upkeep_status(kThree).pruned, Height(0));
  world.kill(kThree, nullptr);
  NodeDisk& disk = world.disk(kThree);
  for (const std::string& path : disk.disk().paths()) {
    if (path.ends_with(".snapshot")) disk.suffer({.kind = Rot::Kind::deleted, .path = path});
  }
  world.restart(kThree);
  EXPECT_EQ(world.upkeep_status(kThree).pruned, Height(0));
  play.run(std::chrono::seconds(30));
  EXPECT_GT(world.upkeep_status(kThree).pruned, Height(0));
  play.expect_no_violations();
}

TEST(PrunedHistory, IsMissedByTheCheckerWhenNoDiskHasAPart) {
  KeptHistory play;
  std::vector<Inventory> disks = play.world().inventories();
  for (Inventory& disk : disks) {
    EXPECT_TRUE(find_lost_parts(disks, KeptHistory::kFirst, {}).empty());
    disk.blocks.erase(Height(30));
  }
  EXPECT_EQ(find_lost_parts(disks, KeptHistory::kFirst, {}).at(0).text(), "block 30");
}

TEST(PrunedHistory, IsStillCheckedBesideAnExcusedLoss) {
  KeptHistory play;
  World& world = play.world();
  const auto lose_file = [&world](NodeId node, std::size_t file) {
    std::vector<std::string> paths = world.disk(node).disk().paths();
    std::erase_if(paths, [](const std::string& path) { return !path.ends_with(".blocks"); });
    world.disk(node).disk().lose(paths.at(file));
  };
  for (const NodeId node : world.nodes()) world.destroy(node, [&] { lose_file(node, 0); });
  world.check_copies(world.inventories());
  EXPECT_EQ(world.excuses().names(), std::vector<std::string>{"fault"});
  EXPECT_TRUE(world.violations().empty());

  std::vector<Inventory> disks = world.inventories();
  for (Inventory& disk : disks) disk.blocks.erase(Height(50));
  world.check_copies(disks);
  ASSERT_EQ(world.violations().size(), 1U);
  EXPECT_NE(world.violations().front().find("block 50"), std::string::npos);
}

}  // namespace
}  // namespace paxledger::sim
