#include "disk/history/store.hpp"

#include <gtest/gtest.h>

#include "unit/history/history_node.hpp"

namespace paxledger::history {
namespace {

TEST(History, EqualsTheModelAfterPowerLossesAndPruning) {
  for (std::uint64_t seed = 1; seed <= 25 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    HistoryNode node(seed);
    Prng& prng = node.ledger.prng;
    for (int round = 0; round < 6; ++round) {
      node.grow(15);
      node.disk.crash_at(node.disk.operations() + prng.below(12));
      node.take_snapshot();
      node.disk.power_loss(sim::SimulatedDisk::Unsynced::random, prng);
      node.start();
      EXPECT_LE(node.store->first(), node.first_block);
      node.grow(5);
      if (seed % 2 == 0 && prng.chance(1, 2)) {
        node.first_block =
            std::max(node.first_block, Height(prng.below(node.snapshot.value() + 1)));
        EXPECT_TRUE(node.store->prune(node.first_block).ok());
      }
      node.check();
    }
  }
}

TEST(History, ACutSurvivesEveryCrash) {
  for (std::uint64_t seed = 1; seed <= 60 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    HistoryNode node(seed);
    node.grow(30);
    node.take_snapshot();
    node.grow(5);
    node.first_block = Height(node.ledger.prng.between(2, 30));
    node.disk.crash_at(node.disk.operations() + seed % 15);
    (void)node.store->cut(node.first_block);
    node.disk.power_loss(sim::SimulatedDisk::Unsynced::random, node.ledger.prng);
    node.start();
    EXPECT_LE(node.store->first(), node.first_block);
    ASSERT_TRUE(node.store->cut(node.first_block));
    EXPECT_EQ(node.store->first(), node.first_block);
    EXPECT_EQ("/node/history/" + node.disk.list("/node/history")->front(),
              segment_path("/node/history", node.first_block));
    node.grow(5);
    node.check();
  }
}

TEST(History, HasAHoleBelowASnapshotThatItDoesNotLeadUpTo) {
  HistoryNode node(1);
  node.grow(30);
  node.take_snapshot();
  Table missing(node.store->table().span().next());
  for (int i = 0; i < 30; ++i) missing.add(node.ledger.grow());  // as an older program, or a peer
  node.snapshot = Height(50);
  node.start();
  EXPECT_EQ(node.store->first(), Height(1));
  EXPECT_EQ(node.ask({}).second, ErrorCode::damaged);

  ASSERT_TRUE(node.store->install(missing.slice({missing.span().first, Height(50)}), true));
  node.check();
}

TEST(History, ALookupAboveAHoleNeedsItOnlyForAValueThatWasWrittenThere) {
  HistoryNode node(1);
  node.grow(30);
  node.take_snapshot();
  for (int i = 0; i < 90; ++i) (void)node.ledger.grow();
  node.snapshot = Height(50);
  node.start();
  const std::uint64_t at = node.ledger.revisions[55];
  const auto then = node.ledger.model.state_at(at);

  std::size_t from_below = 0;
  for (const auto& change : node.ledger.model.changes()) {
    if (kv::is_system_key(change.key)) continue;
    auto [rows, end] = node.ask({.range = kv::KeyRange::of_key(change.key),
                                 .from = kv::PastPlace{Revision(at), {}},
                                 .is_lookup = true});
    std::erase_if(rows, [](const Row& row) { return !std::get<2>(row); });
    const auto item = then.find(change.key);
    const std::uint64_t written = item == then.end() ? 0 : item->second.revision;
    if (written > node.ledger.revisions[30] && written <= node.ledger.revisions[50]) continue;
    ASSERT_EQ(end, ErrorCode::ok);
    ASSERT_EQ(rows.size(), written == 0 ? 0U : 1U);
    if (written == 0) continue;
    EXPECT_EQ(std::get<2>(rows.front()), item->second.value);
    from_below += written <= node.ledger.revisions[30] ? 1 : 0;
  }
  EXPECT_GT(from_below, 0U);
}

TEST(History, KeepsABaseThatHasNoSegmentYet) {
  HistoryNode node(1);
  node.grow(10);
  node.snapshot = node.store->last();
  node.prune(node.snapshot.next());
  for (const std::string& path : node.disk.paths()) {
    if (path.ends_with(kSegmentSuffix)) node.disk.lose(path);
  }
  node.start();
  ASSERT_NE(node.store->base(), nullptr);
  EXPECT_EQ(node.store->base()->height(), node.snapshot);
}

TEST(History, OfAnotherChainIsNotUsed) {
  HistoryNode node(1);
  node.grow(30);
  node.take_snapshot();
  const auto other = Store::open(node.disk, "/node/history",
                                 {node.snapshot, Digest(), node.ledger.state.store().revision()});
  EXPECT_EQ(other->first(), node.snapshot.next());
  EXPECT_TRUE(node.disk.list("/node/history")->empty());
}

TEST(History, GivesNoWrongAnswerWhicheverByteIsDamaged) {
  HistoryNode node(2);
  while (node.store->part_count() < 2) node.grow(1);
  const auto whole = node.ask({});
  const std::string path = segment_path("/node/history", Height(1));
  std::size_t noticed = 0;
  const std::size_t size = node.disk.content(path).size();
  for (std::size_t offset = 0; offset < size; offset += 7) {
    node.disk.flip(path, offset, 4);
    const auto answer = node.ask({});
    noticed += answer.second == ErrorCode::damaged ? 1 : 0;
    EXPECT_TRUE(answer.second == ErrorCode::damaged || answer == whole) << offset;
    node.disk.flip(path, offset, 4);
  }
  EXPECT_GT(noticed,
            (size - 400) / 7);  // all but the header and the filter, which it does not read
}

TEST(History, ChecksumsCoverEveryByteOfASegment) {
  HistoryNode node(2);
  while (node.store->part_count() < 2) node.grow(1);
  const std::string path = segment_path("/node/history", Height(1));
  const auto read = [&node] { return Segment::read_stored(node.disk, "/node/history", Height(1)); };
  const std::string whole = read()->bytes;
  EXPECT_EQ(whole, node.disk.content(path));
  for (std::size_t offset = 0; offset < whole.size(); ++offset) {
    node.disk.flip(path, offset, 4);
    EXPECT_EQ(read().error().code, ErrorCode::damaged) << offset;
    node.disk.flip(path, offset, 4);
  }
}

TEST(History, RefusesAFutureRevision) {
  HistoryNode node(1);
  node.grow(5);
  EXPECT_EQ(
      node.ask({.from = kv::PastPlace{node.ledger.state.store().revision().next(), {}}}).second,
      ErrorCode::bad_request);
}

TEST(HistoryPages, EndEarlyBetweenLargeSegmentsThatHaveNothing) {
  constexpr std::uint64_t kSegments = 8;
  HistoryNode node(1);
  Store store = *Store::open(node.disk, "/node/large", {}, 1);
  for (std::uint64_t block = 1; block <= kSegments; ++block) {
    kv::BlockRecord record{.height = Height(block), .revision = Revision(block)};
    for (int key = 0; key < 300; ++key)
      record.changes.add({std::to_string(key) + std::string(4000, 'k'), Revision(block)});
    ASSERT_TRUE(store.add(std::move(record)).ok());
  }
  const auto range = kv::KeyRange::of_prefix("other");
  const auto watched =
      Reader(store, {}).follow({range, kv::PastPlace{Revision(1), {}}}, Revision(kSegments));
  const auto listed = Reader(store, {}).answer({.range = range}, {Revision(kSegments), {}});
  for (const Revision next : {watched->next.revision, listed->next.value().revision}) {
    EXPECT_GT(next, Revision(1));
    EXPECT_LT(next, Revision(kSegments));
  }
}

}  // namespace
}  // namespace paxledger::history
