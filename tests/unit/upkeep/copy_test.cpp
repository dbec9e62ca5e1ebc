#include <gmock/gmock.h>

#include "disk/upkeep/peers/copies.hpp"
#include "unit/upkeep/small_cluster.hpp"

namespace paxledger::upkeep {
namespace {

using testing::ElementsAre;

TEST(Copy, TheHistoryAndTheTimeOfTheLastBackupOutlastAllDisks) {
  SmallCluster cluster(20);
  cluster.nodes[0].upkeep->note_backup(Timestamp(7));
  cluster.pass(1);
  for (SmallNode& node : cluster.nodes) {
    node.disk->lose(node.files(".backed-up").at(0));
    node.replace_disk();
    cluster.tick();
    EXPECT_TRUE(node.status.copied_percent);
    while (!node.status.holes.empty()) {
      const auto past = node.past(cluster.first);
      ASSERT_TRUE(past ? *past == cluster.expected : past.error().code == ErrorCode::repairing);
      ASSERT_TRUE(cluster.step()) << node.said;
    }
    cluster.expect_whole();
    EXPECT_EQ(node.past(Height(5)).error().code, ErrorCode::pruned);
    EXPECT_EQ(node.status.last_backup, Timestamp(7));
  }
}

// Leaves node 1 as it is when it has received a snapshot after missing its last block files.
storage::HeightRange miss_blocks(SmallNode& node) {
  node.stop();
  const auto lose_last = [&node](const char* suffix) {
    const std::vector<std::string> paths = node.files(suffix);
    for (std::size_t index = 2; index < paths.size(); ++index) node.disk->lose(paths[index]);
    const std::string name = paths.at(2).substr(paths.at(2).rfind('/') + 1);
    return *storage::parse_height_name(name, suffix);
  };
  const storage::HeightRange missed{lose_last(".blocks"),
                                    Height(Surroundings::kHeight.value() - 1)};
  lose_last(".history");
  node.disk->lose(node.files(".snapshot").back());
  node.receive_snapshot_without({});
  return missed;
}

TEST(Copy, OfMissedBlocksIsNoRepairAlsoAfterARestart) {
  for (const std::uint64_t first : {1U, 5U}) {
    SCOPED_TRACE(first);
    SmallCluster cluster(first);
    SmallNode& node = cluster.nodes[0];
    const storage::HeightRange missed = miss_blocks(node);
    cluster.tick();
    EXPECT_EQ(node.status.holes.at(0).first, missed.first);
    EXPECT_TRUE(node.status.copied_percent);
    node.start();
    cluster.pass(5);
    cluster.expect_whole();
    EXPECT_EQ(node.status.counters.files_repaired, 0U);
    EXPECT_THAT(node.said, testing::Not(testing::HasSubstr("has a hole")));
    EXPECT_THAT(node.said, testing::Not(testing::HasSubstr("derives")));

    // From now on, a loss of the same blocks is damage.
    node.disk->lose(node.files(".blocks").at(2));
    EXPECT_GT(cluster.verify(), 0U);
    EXPECT_EQ(node.status.counters.files_repaired, 1U);
  }
}

TEST(Copy, OfMissedBlocksIsAProblemForVerifyOnlyIfItIsStuck) {
  SmallCluster cluster;
  SmallNode& node = cluster.nodes[0];
  miss_blocks(node);
  // The copy does not get its turn.
  node.is_catching_up = true;
  EXPECT_EQ(cluster.verify(), 0U);
  EXPECT_EQ(node.status.holes.at(0).state, Hole::State::filling);

  node.is_catching_up = false;
  cluster.nodes[1].stop();
  cluster.nodes[2].stop();
  cluster.pass(4);
  EXPECT_GT(cluster.verify(), 0U);

  // The hole is not stuck while the node's peers are starting.
  ASSERT_EQ(node.status.holes.at(0).state, Hole::State::waiting);
  cluster.nodes[1].start();
  cluster.nodes[2].start();
  EXPECT_EQ(cluster.verify(), 0U);
}

// Asks as a client does that seeks the start of the history.
ErrorCode ask_for_start(SmallCluster& cluster, SmallNode& node, Height first) {
  const kv::Moment moment{Revision(cluster.ledger.revisions[first.value() - 1]), {}};
  const Revision newest = cluster.ledger.state.store().revision();
  history::Differ differ({.since = moment, .until = moment, .every_change = true, .limit = 0},
                         newest);
  const auto advance = [&differ](history::Reader& reader) -> Result<void> {
    RETURN_IF_ERROR(differ.advance(reader));
    return {};
  };
  const auto answered = node.upkeep->read_history(newest, advance);
  return answered ? ErrorCode::ok : answered.error().code;
}

// A subscriber would wait for ever for a repair that cannot come.
TEST(Copy, WhatAllPeersHavePrunedMeanwhileIsLostButReadsAsPruned) {
  SmallCluster cluster;
  SmallNode& node = cluster.nodes[0];
  node.stop();
  for (const std::size_t peer : {1U, 2U}) {
    cluster.nodes[peer].policy.bytes_max = 1;
    cluster.nodes[peer].start();
  }
  cluster.pass(10);
  const storage::HeightRange missed = miss_blocks(node);
  ASSERT_GT(cluster.nodes[1].blocks().first(), missed.first.next());

  cluster.nodes[2].stop();
  cluster.pass(10);
  EXPECT_EQ(node.past(Height(1)).error().code, ErrorCode::repairing) << "node 3 may have them";
  EXPECT_EQ(ask_for_start(cluster, node, Height(1)), ErrorCode::ok);

  cluster.nodes[2].start();
  cluster.pass(10);
  EXPECT_EQ(node.status.holes.at(0).state, Hole::State::lost);
  EXPECT_EQ(node.past(Height(1)).error().code, ErrorCode::pruned) << node.said;
  EXPECT_EQ(ask_for_start(cluster, node, Height(1)), ErrorCode::pruned);
  EXPECT_EQ(ask_for_start(cluster, node, missed.first), ErrorCode::pruned);
  EXPECT_EQ(ask_for_start(cluster, node, cluster.nodes[1].blocks().first()), ErrorCode::ok);
  EXPECT_TRUE(node.upkeep->read_blocks(Height(1), 0)) << "it keeps its older blocks";
}

// The gap below the prune is never filled, but values from it were still current at the prune.
TEST(Copy, AValueFromAPrunedGapIsNotCalledPrunedWhileTheBaseIsOnItsWay) {
  SmallCluster cluster;
  SmallNode& node = cluster.nodes[0];
  node.stop();
  cluster.prune(50);
  ASSERT_LT(miss_blocks(node).first.next(), cluster.first);

  int refusals = 0;
  for (int seconds = 0; seconds < 10; ++seconds) {
    cluster.tick();
    do {
      const auto past = node.past(cluster.first);
      if (past) continue;
      ASSERT_EQ(past.error().code, ErrorCode::repairing) << past.error().message;
      ++refusals;
    } while (cluster.step());
  }
  EXPECT_GT(refusals, 0);
  cluster.expect_whole();
}

TEST(Copy, StoresNothingBelowAPruneThatOvertakesIt) {
  for (int steps = 0; steps < 600 && !HasFailure(); steps += 13) {
    SCOPED_TRACE(steps);
    SmallCluster cluster(10);
    SmallNode& node = cluster.nodes[0];
    node.replace_disk();
    cluster.tick();
    for (int step = 0; step < steps; ++step) cluster.step();
    cluster.prune(40);
    cluster.pass(10);
    EXPECT_EQ(node.status.pruned, Height(40)) << node.said;
    const std::string erased = ledger::encode_block(cluster.ledger.blocks[38]);
    for (const std::string& path : node.disk->paths()) {
      EXPECT_EQ(node.disk->content(path).find(erased), std::string::npos) << path;
    }
    cluster.expect_whole();
  }
}

TEST(Copy, ReportsWhatItsLastHolderLosesMeanwhile) {
  SmallCluster cluster(20);
  for (SmallNode& node : cluster.nodes) {
    node.free = 0;
    node.replace_disk();
    cluster.pass(2);
  }
  SmallNode& node = cluster.nodes[0];
  node.start();
  cluster.pass(2);
  EXPECT_EQ(node.status.holes.at(0).state, Hole::State::lost);
  EXPECT_EQ(node.status.holes.at(0).first, Height(20));
  EXPECT_EQ(node.past(cluster.first).error().code, ErrorCode::repairing);
}

TEST(Copy, KeepsTheLastBaseWhileItWaitsForTheBlocksAfterIt) {
  SmallCluster cluster(20);
  SmallNode& node = cluster.nodes[0];
  for (const std::size_t peer : {1U, 2U}) {
    cluster.nodes[peer].stop();
    cluster.nodes[peer].disk->lose(cluster.nodes[peer].files(".base").at(0));
  }
  node.receive_snapshot_without({".blocks", ".first", ".snapshot"});
  cluster.pass(5);
  EXPECT_EQ(node.upkeep->history().base_height(), Height(19));

  cluster.nodes[1].start();
  cluster.nodes[2].start();
  cluster.pass(10);
  for (SmallNode& each : cluster.nodes) {
    const auto past = each.past(cluster.first);
    EXPECT_EQ(past ? *past : past.error().message, cluster.expected) << each.said;
  }
}

TEST(Copy, KeepsTheLastBaseAlsoIfItIsOlderThanThePruneMark) {
  SmallCluster cluster(20);
  SmallNode& node = cluster.nodes[0];
  node.stop();
  cluster.prune(22);
  for (const std::size_t peer : {1U, 2U}) {
    cluster.nodes[peer].stop();
    cluster.nodes[peer].disk->lose(cluster.nodes[peer].files(".base").at(0));
  }
  node.receive_snapshot_without({".blocks", ".first", ".snapshot"});
  cluster.pass(5);
  EXPECT_EQ(node.upkeep->history().base_height(), Height(19));

  cluster.nodes[1].start();
  cluster.nodes[2].start();
  cluster.pass(10);
  EXPECT_EQ(node.upkeep->history().base_height(), Height(21));
  EXPECT_EQ(node.status.pruned, Height(22)) << node.said;
}

TEST(Copy, WaitsForRoom) {
  SmallCluster cluster(20);
  SmallNode& node = cluster.nodes[0];
  node.options.reserve_bytes = node.free;
  node.replace_disk();
  cluster.pass(2);
  EXPECT_THAT(node.status.repair_error, testing::HasSubstr("free space"));
  EXPECT_EQ(cluster.nodes[1].status.copies, 2U);
  node.free *= 2;
  cluster.pass(70);
  EXPECT_EQ(node.status.repair_error, "");
  cluster.expect_whole();
}

TEST(Copy, FromOneHolderServesButIsNoWitnessUntilASecondAgrees) {
  SmallCluster cluster(20);
  SmallNode& node = cluster.nodes[0];
  cluster.nodes[2].stop();
  node.replace_disk();
  cluster.pass(3);
  node.start();
  cluster.pass(3);
  EXPECT_EQ(*node.past(cluster.first), cluster.expected);
  EXPECT_TRUE(node.used_unconfirmed);
  EXPECT_EQ(node.status.holes.back().part, Hole::Part::base);
  for (const Hole& hole : node.status.holes) EXPECT_EQ(hole.state, Hole::State::unconfirmed);
  cluster.nodes[2].start();
  cluster.pass(3);
  cluster.expect_whole();
}

TEST(Copy, OneHolderNeverBecomesAMajority) {
  SmallCluster cluster(20);
  cluster.nodes[1].stop();
  for (const std::size_t index : {0U, 1U}) {
    cluster.nodes.at(index).disk->restart();
    cluster.nodes.at(index).replace_disk();
    cluster.pass(5);
  }
  for (SmallNode& node : cluster.nodes) {
    EXPECT_EQ(*node.past(cluster.first), cluster.expected);
    EXPECT_EQ(node.used_unconfirmed, node.id != NodeId(3));
  }
}

TEST(WrongPeer, ItsBlocksAreRefused) {
  SmallCluster cluster(20);
  cluster.nodes[1].forge = [](Message& message) {
    auto* const old = std::get_if<OldBlocks>(&message);
    if (old == nullptr || old->blocks.empty()) return;
    ledger::Block block = *ledger::decode_block(old->blocks.front());
    block.header.proposal.timestamp = Timestamp(1);
    old->blocks.front() = SharedBytes(ledger::encode_block(block));
  };
  cluster.nodes[0].replace_disk();
  cluster.pass(3);
  EXPECT_THAT(cluster.nodes[0].status.wrong_peers, ElementsAre(NodeId(2)));
  cluster.expect_whole();
}

TEST(WrongPeer, ItsIndexIsRefutedByTheBlocks) {
  SmallCluster cluster(20);
  SmallNode& forger = cluster.nodes[1];
  const history::Table right = *history::Segment::check(*forger.disk, "d/history", Height(20));
  const history::Span span = right.span();
  history::Table wrong({span.first, Height(19), span.before, span.before});
  for (const history::BlockPage& page : right.pages()) {
    for (const history::BlockSummary& block : page.blocks()) wrong.add(block);
  }
  wrong.add(kv::KeyChange{"never written", span.revision});
  ASSERT_TRUE(history::write_segment(*forger.disk, "d/history", wrong));
  forger.start();

  cluster.nodes[0].replace_disk();
  cluster.pass(3);
  EXPECT_THAT(cluster.nodes[0].status.wrong_peers, ElementsAre(NodeId(2)));
  EXPECT_EQ(*cluster.nodes[0].past(cluster.first), cluster.expected);
}

TEST(WrongPeer, AValueOnWhichTwoDisagreeIsNotTaken) {
  SmallCluster cluster(20);
  SmallNode& node = cluster.nodes[0];
  cluster.nodes[1].forge = [](Message& message) {
    if (auto* const old = std::get_if<OldValues>(&message)) old->values.front().bytes += "forged";
  };
  node.replace_disk();
  cluster.pass(3);
  EXPECT_THAT(node.status.wrong_peers, testing::Contains(NodeId(2)));
  EXPECT_EQ(node.past(cluster.first).error().code, ErrorCode::repairing);
  cluster.nodes[1].forge = {};
  cluster.pass(70);
  cluster.expect_whole();
}

TEST(WrongPeer, GarbledMessagesHarmNobody) {
  for (std::uint64_t seed = 0; seed < 20 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    SmallCluster cluster(20);
    Prng random(Seed{seed});
    SmallNode& garbler = cluster.nodes.at(seed % 2);
    garbler.forge = [&random](Message& message) {
      std::string bytes(encode_message(message).view());
      if (random.chance(1, 5)) bytes[random.below(bytes.size())] = static_cast<char>(random.next());
      // The peers would rightly answer another question.
      if (!std::holds_alternative<AskValues>(message)) message = decode_message(bytes);
    };
    cluster.nodes[0].replace_disk();
    cluster.pass(10);
    garbler.forge = {};
    cluster.pass(80);
    cluster.expect_whole();
  }
}

TEST(Copies, LateAnswersDoNotMultiplyTheQuestionsOfANodeWhoseHoldingsChange) {
  SmallCluster cluster;
  SmallNode& node = cluster.nodes[0];
  SmallNode& peer = cluster.nodes[1];
  node.upkeep->note_backup(Timestamp(1));
  ASSERT_EQ(node.outbox.at(0).first, peer.id);
  peer.upkeep->receive(node.id, node.outbox.at(0).second);
  const paxos::UpkeepMessage answer = peer.outbox.at(0).second;
  ASSERT_TRUE(answer.is_answer);

  node.outbox.clear();
  for (std::uint64_t time = 2; time < 7; ++time) {
    node.upkeep->note_backup(Timestamp(time));
    node.upkeep->receive(peer.id, answer);
  }
  EXPECT_EQ(node.outbox.size(), 1U);
}

TEST(Copies, CountTheRarestPart) {
  const auto lacking = [](std::uint64_t first, std::uint64_t last) {
    return Holdings{.gaps = {{Hole::Part::blocks, {Height(first), Height(last)}}}};
  };
  const auto count = [](const Holdings& own, const std::vector<Holdings>& peers) {
    const Copies copies = count_copies(Height(1), own, peers);
    return std::pair(copies.lowest, copies.has_last);
  };
  EXPECT_EQ(count(lacking(1, 2), {lacking(3, 4), lacking(5, 6)}), std::pair(2U, false));
  EXPECT_EQ(count({}, {lacking(3, 5), lacking(5, 6)}), std::pair(1U, true));
  EXPECT_EQ(count({}, {{}, {.is_catching_up = true}}), std::pair(2U, false));
  const Holdings keeps_less{.first_block = Height(9), .bytes_max = 100};
  EXPECT_EQ(count({}, {keeps_less, keeps_less}), std::pair(1U, true));
  EXPECT_EQ(count({.bytes_max = 100}, {keeps_less, keeps_less}), std::pair(3U, false));
}

}  // namespace

}  // namespace paxledger::upkeep
