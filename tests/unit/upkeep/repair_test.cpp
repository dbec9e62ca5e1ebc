#include <gmock/gmock.h>

#include "unit/upkeep/small_cluster.hpp"

namespace paxledger::upkeep {
namespace {

void harm(sim::SimulatedDisk& disk, const std::string& path, std::string_view how) {
  const std::string bytes = disk.content(path);
  if (how == "flip first") disk.flip(path, 9, 1);
  if (how == "flip middle") disk.flip(path, bytes.size() / 2, 1);
  if (how == "flip last") disk.flip(path, bytes.size() - 1, 1);
  if (how == "cut") disk.overwrite(path, bytes.substr(0, bytes.size() / 2));
  if (how == "empty") disk.overwrite(path, "");
  if (how == "delete") disk.lose(path);
}

void expect_healing(std::uint64_t first, const std::string& path) {
  for (const char* how : {"flip first", "flip middle", "flip last", "cut", "empty", "delete"}) {
    for (const bool is_stopped : {false, true}) {
      if (testing::Test::HasFailure()) return;
      SCOPED_TRACE(testing::Message() << first << ' ' << path << ' ' << how << ' ' << is_stopped);
      SmallCluster cluster(first);
      harm(*cluster.nodes[0].disk, path, how);
      if (is_stopped) cluster.nodes[0].start();
      const std::size_t problems = cluster.verify();
      EXPECT_TRUE(is_stopped || problems > 0);
      cluster.expect_whole();
      cluster.nodes[0].start();
      cluster.expect_whole();
    }
  }
}

TEST(Repair, EveryKindOfDamageToEveryKindOfFileHeals) {
  for (const std::uint64_t first : {1U, 20U}) {
    const SmallCluster sample(first);
    for (const char* suffix : {".blocks", ".history"}) {
      const auto paths = sample.nodes[0].files(suffix);
      ASSERT_GE(paths.size(), 3U);
      for (const std::string& path : {paths[0], paths[1], paths.back()})
        expect_healing(first, path);
    }
    if (first > 1) expect_healing(first, sample.nodes[0].files(".base").at(0));
  }
}

TEST(Repair, NeedsOnlyOneGoodCopyOfEachBlock) {
  SmallCluster cluster;
  for (std::uint64_t height = 1; height <= 60; ++height) {
    cluster.nodes.at(height % 3).damage_block(height);
    cluster.nodes.at((height + 1) % 3).damage_block(height);
  }
  EXPECT_GT(cluster.verify(), 0U);
  cluster.expect_whole();
}

TEST(Repair, FetchesOnlyTheDamagedBlockAndKeepsTheEvidence) {
  SmallCluster cluster;
  SmallNode& node = cluster.nodes[0];
  std::set<Height> sent;
  for (SmallNode& peer : cluster.nodes) {
    peer.forge = [&sent](Message& message) {
      const auto* const old = std::get_if<OldBlocks>(&message);
      for (std::size_t i = 0; old && i < old->blocks.size(); ++i) sent.insert(old->first.plus(i));
    };
  }
  node.damage_block(25);
  EXPECT_EQ(node.upkeep->read_blocks(Height(25), 0).error().code, ErrorCode::repairing);
  cluster.pass(1);
  EXPECT_THAT(sent, testing::ElementsAre(Height(25)));
  EXPECT_EQ(node.status.counters.files_repaired, 1U);
  EXPECT_THAT(node.disk->flips().at(0).path, testing::StartsWith("d/quarantine/"));
  cluster.expect_whole();
}

TEST(Repair, ChangesNoFileWhileNoPeerAnswers) {
  SmallCluster cluster;
  SmallNode& node = cluster.nodes[0];
  cluster.nodes[1].stop();
  cluster.nodes[2].stop();
  node.damage_block(25);
  const auto files = node.files(".blocks");
  cluster.verify();
  EXPECT_EQ(node.status.holes.at(0).state, Hole::State::waiting);
  EXPECT_EQ(node.files(".blocks"), files);
  EXPECT_THAT(node.disk->flips().at(0).path, testing::StartsWith("d/blocks/"));
}

TEST(Repair, ABlockThatNobodyHasIsReportedAndBothSidesServe) {
  SmallCluster cluster(10);
  for (SmallNode& node : cluster.nodes) node.damage_block(25);
  cluster.nodes[1].damage_block(24);
  cluster.verify();
  cluster.nodes[2].replace_disk();
  cluster.pass(4);
  for (SmallNode& node : cluster.nodes) node.start();
  cluster.pass(2);
  for (SmallNode& node : cluster.nodes) {
    ASSERT_EQ(node.status.holes.size(), 1U) << node.said;
    const Hole& hole = node.status.holes[0];
    EXPECT_EQ(std::tuple(hole.state, hole.first, hole.last),
              std::tuple(Hole::State::lost, Height(25), Height(25)));
    EXPECT_EQ(hole.after, cluster.ledger.blocks[23].header.proposal.timestamp);
    EXPECT_EQ(hole.before, cluster.ledger.blocks[25].header.proposal.timestamp);
    EXPECT_EQ(node.status.copies, 0U);
    for (Height height(10); height <= Height(60); height = height.next()) {
      EXPECT_EQ(node.upkeep->read_blocks(height, 0).ok(), height != Height(25));
    }
  }
  cluster.prune(60);
  cluster.mark.asked_at = Height(59);
  cluster.pass(3);
  EXPECT_EQ(cluster.nodes[0].status.pruned, Height(59));
  cluster.expect_whole();
}

TEST(Repair, TheKeptHistoryOutlastsDamageToBlocksThatAllPeersHavePruned) {
  SmallCluster cluster;
  SmallNode& late = cluster.nodes[0];
  SmallNode& peer = cluster.nodes[1];
  late.prunable_through = Height(0);
  for (SmallNode& node : cluster.nodes) {
    node.policy.bytes_max = 7000;
    node.start();
  }
  cluster.pass(4);
  const Height first = peer.blocks().first();
  ASSERT_GT(first, late.blocks().first());

  for (std::uint64_t height = 1; height < first.value(); ++height) late.damage_block(height);
  cluster.verify();
  const auto past = late.past(first);
  EXPECT_EQ(past ? *past : past.error().message, *peer.past(first));
  EXPECT_TRUE(late.status.holes.empty());
}

TEST(Repair, AHoleInTheBaseDoesNotHideThatOlderChangesArePruned) {
  SmallCluster cluster(20);
  SmallNode& node = cluster.nodes[0];
  cluster.nodes[1].stop();
  cluster.nodes[2].stop();
  node.disk->lose(node.files(".base").at(0));
  node.start();
  cluster.pass(4);
  ASSERT_EQ(node.status.holes.at(0).part, Hole::Part::base);
  EXPECT_EQ(node.past(Height(20)).error().code, ErrorCode::repairing);
  EXPECT_EQ(node.past(Height(5)).error().code, ErrorCode::pruned);
}

TEST(Repair, AHoleDoesNotHideTheNewerChangesOfAListing) {
  SmallCluster cluster;
  SmallNode& node = cluster.nodes[0];
  for (std::uint64_t height = 1; height <= 40; ++height) node.damage_block(height);
  const Revision newest = cluster.ledger.state.store().revision();
  kv::PastQuery query{.count_max = 1000};
  std::optional<kv::PastPage> page;
  const auto list = [&](history::Reader& reader) -> Result<void> {
    ASSIGN_OR_RETURN(answer, reader.answer(query, {newest}));
    page = std::move(answer);
    return {};
  };
  Result<void> listed;
  Height oldest = Surroundings::kHeight;
  while ((listed = node.upkeep->read_history(newest, list))) {
    if (!page->changes.empty()) oldest = page->changes.back().height;
    ASSERT_TRUE(page->next);
    query.from = page->next;
  }
  EXPECT_EQ(listed.error().code, ErrorCode::repairing);
  EXPECT_EQ(cluster.ledger.revisions[oldest.value() - 1], cluster.ledger.revisions[40]);
}

TEST(Repair, KeepsDetachedBlocksThatContinueTheChain) {
  SmallCluster cluster;
  SmallNode& node = cluster.nodes[0];
  SmallNode& peer = cluster.nodes[1];
  const kv::BlockRecord record = cluster.ledger.grow();
  const ledger::Block& next = cluster.ledger.blocks.back();
  ASSERT_TRUE(peer.blocks().append({&next, 1}) && peer.blocks().sync());
  peer.stop();

  const std::string source = peer.files(".blocks").back();
  const std::string detached = "d/detached" + source.substr(source.rfind('/'));
  ASSERT_TRUE(node.disk->make_directories("d/detached"));
  node.disk->overwrite(detached, peer.disk->content(source));
  node.start();
  cluster.pass(3);
  EXPECT_THAT(node.files(".blocks"), testing::Contains(detached));
  EXPECT_EQ(node.fed_from, next.header.height);  // although the replica does not repair

  ASSERT_TRUE(node.blocks().append({&next, 1}) && node.upkeep->add(record));
  cluster.pass(3);
  EXPECT_THAT(node.files(".blocks"), testing::Not(testing::Contains(detached)));
}

TEST(Repair, DeletesNoDetachedBlocksBehindAFileThatCannotBeRead) {
  SmallCluster cluster;
  SmallNode& node = cluster.nodes[0];
  SmallNode& peer = cluster.nodes[1];
  const std::size_t shared_files = peer.files(".blocks").size();
  while (peer.files(".blocks").size() < shared_files + 2) {
    (void)cluster.ledger.grow();
    ASSERT_TRUE(peer.blocks().append({&cluster.ledger.blocks.back(), 1}) && peer.blocks().sync());
  }
  peer.stop();

  const std::vector<std::string> sources = peer.files(".blocks");
  const auto detached = [](const std::string& path) {
    return "d/detached" + path.substr(path.rfind('/'));
  };
  ASSERT_TRUE(node.disk->make_directories("d/detached"));
  for (const std::string& path : sources) {
    node.disk->overwrite(detached(path), peer.disk->content(path));
  }
  node.start();
  cluster.pass(3);
  const auto kept = node.disk->list("d/detached");
  ASSERT_GE(kept->size(), 2U);

  node.disk->fail_reads_of("d/detached/" + std::ranges::min(*kept));
  cluster.pass(3);
  EXPECT_TRUE(std::ranges::any_of(node.disk->paths(), [&](const std::string& path) {
    return node.disk->content(path) == peer.disk->content(sources.back());
  }));
}

TEST(Repair, TheKeptHistoryOutlastsDamageToAnIndexThatAllPeersHavePruned) {
  for (const char* how : {"flip first", "flip middle", "flip last", "cut", "delete"}) {
    SCOPED_TRACE(how);
    SmallCluster cluster(10);  // Without block 1, no node can derive the index.
    SmallNode& late = cluster.nodes[0];
    SmallNode& peer = cluster.nodes[1];
    late.prunable_through = Height(0);
    for (SmallNode& node : cluster.nodes) {
      node.policy.bytes_max = 7000;
      node.start();
    }
    cluster.pass(4);
    const Height first = peer.blocks().first();

    const std::vector<std::string> paths = late.files(".history");
    const std::string oldest_of_peer = peer.files(".history").front();
    ASSERT_LT(paths.at(1), oldest_of_peer);
    for (const std::string& path : paths) {
      if (path != paths.front() && path < oldest_of_peer) harm(*late.disk, path, how);
    }
    cluster.verify();
    cluster.pass(4);
    const auto past = late.past(first);
    EXPECT_EQ(past ? *past : past.error().message, *peer.past(first));

    // The new base may lack values that were overwritten before `first`.
    for (const Hole& hole : late.status.holes) {
      EXPECT_EQ(hole.part, Hole::Part::base);
      EXPECT_LT(hole.last.next(), first);
    }
    late.prunable_through = peer.prunable_through;
    cluster.pass(4);
    EXPECT_TRUE(late.status.holes.empty()) << late.said;
  }
}

TEST(Repair, LosesNoLastCopyInAnyCrash) {
  bool has_crashed = true;
  for (std::uint64_t operation = 0; has_crashed && !HasFailure(); ++operation) {
    SCOPED_TRACE(operation);
    SmallCluster cluster(20);
    SmallNode& node = cluster.nodes[0];
    node.damage_block(31);
    node.disk->flip(node.files(".history").at(1), 400, 1);
    node.disk->flip(node.files(".base").at(0), 9, 1);
    for (const std::uint64_t height : {30U, 32U}) {
      cluster.nodes[1].damage_block(height);
      cluster.nodes[2].damage_block(height);
    }
    node.forge = [](Message& message) {
      if (std::holds_alternative<OldBlocks>(message)) message = Unable();
    };
    const std::uint64_t last = node.disk->operations() + operation;
    node.disk->crash_at(last);
    cluster.verify();
    has_crashed = node.disk->operations() > last;

    node.stop();
    Prng random(Seed{operation});
    node.disk->power_loss(sim::SimulatedDisk::Unsynced::random, random);
    node.forge = {};
    node.start();
    cluster.verify();
    cluster.pass(70);
    cluster.expect_whole();
  }
}

TEST(Scrub, IsPacedFindsDamageAndContinuesAfterARestart) {
  SmallCluster cluster;
  SmallNode& node = cluster.nodes[0];
  node.options.scrub_interval = std::chrono::seconds(20);
  node.start();
  node.damage_block(2);
  cluster.pass(19);
  EXPECT_FALSE(node.status.scrub_percent);
  cluster.tick();
  while (node.status.scrub_percent < 50U) ASSERT_TRUE(cluster.step());
  const std::uint64_t before = node.status.counters.bytes_scrubbed;
  EXPECT_NEAR(seconds_of(node.paused), static_cast<double>(before) / 0.5e6, 1e-4);

  node.start();
  cluster.tick();
  EXPECT_GE(node.status.scrub_percent, 50U);
  cluster.pass(2);
  EXPECT_EQ(node.status.counters.files_repaired, 1U);
  const auto completed = node.status.scrub_completed;
  ASSERT_TRUE(completed);
  node.start();
  cluster.pass(10);
  EXPECT_EQ(node.status.scrub_completed, completed);
  cluster.pass(10);
  EXPECT_GT(node.status.scrub_completed, completed);
}

}  // namespace

}  // namespace paxledger::upkeep
