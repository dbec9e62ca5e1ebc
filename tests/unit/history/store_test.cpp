#include "history/store.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <tuple>

#include "history/reader.hpp"
#include "sim/checks/model_changes.hpp"
#include "sim/disk/simulated_disk.hpp"
#include "unit/history/random_ledger.hpp"

namespace paxledger::history {
namespace {

// revision, key, value, created, version
using Row = std::tuple<std::uint64_t, std::string, std::optional<std::string>, std::uint64_t,
                       std::uint64_t>;

Row row_of(const kv::PastChange& change) {
  return {change.revision.value(), std::string(change.key.view()),
          change.value ? std::optional(std::string(change.value->view())) : std::nullopt,
          change.created.value(), change.version};
}

// A node as far as its history goes.
class HistoryNode {
 public:
  explicit HistoryNode(std::uint64_t seed)
      : ledger(seed), table_changes_(ledger.prng.between(3, 300)) {
    EXPECT_TRUE(disk.make_directories("/node").ok());
    EXPECT_TRUE(disk.sync_directory("/").ok());
    start();
  }

  // From the snapshot, as a node does.
  void start() {
    engine::AppliedState state(RandomLedger::kCluster);
    while (state.height() < snapshot)
      (void)state.apply_block(ledger.blocks[state.height().value()]);
    store = *Store::open(disk, "/node/history",
                         {snapshot, state.head().hash, state.store().revision()}, table_changes_);
    while (state.height() < ledger.state.height()) {
      EXPECT_TRUE(
          store->add(state.apply_block(ledger.blocks[state.height().value()])->record).ok());
    }
  }
  void grow(int blocks) {
    while (blocks-- > 0) EXPECT_TRUE(store->add(ledger.grow()).ok());
  }
  void take_snapshot() {
    if (store->save()) snapshot = store->last();
  }

  Reader reader() {
    const auto read = [this](Height height) -> Result<SharedBytes> {
      EXPECT_GE(height, first_block);
      return SharedBytes(ledger::encode_block(ledger.blocks.at(height.value() - 1)));
    };
    return {*store, {first_block, read}};
  }

  // All pages, and how they ended.
  std::pair<std::vector<Row>, ErrorCode> ask(kv::PastQuery query) {
    const Present present{ledger.state.store().revision(),
                          ledger.state.store().find(query.range.from)};
    std::vector<Row> rows;
    do {
      const auto page = reader().answer(query, present);
      if (!page) return {rows, page.error().code};
      for (const kv::PastChange& change : page->changes) rows.push_back(row_of(change));
      query.from = page->next;
      query.time.reset();
    } while (query.from);
    return {rows, ErrorCode::ok};
  }

  [[nodiscard]] std::uint64_t floor() const {
    return ledger.revisions[std::max(first_block, store->first()).value() - 1];
  }

  void check_listing() {
    Prng& prng = ledger.prng;
    const kv::KeyRange range =
        prng.chance(1, 2) ? kv::KeyRange::of_key(ledger.key()) : ledger.range();
    const std::uint64_t newest =
        ledger.model.revision() - (prng.chance(1, 2) ? 0 : prng.below(ledger.model.revision() + 1));
    const std::uint64_t after = prng.chance(1, 2) ? 0 : prng.below(newest + 1);
    std::vector<Row> expected;
    bool is_any_gone = false;
    for (const auto& [key, item, revision, previous, expired, order] : ledger.model.changes()) {
      if (!range.contains(key) || key.starts_with("\xffpaxledger/") || revision > newest ||
          revision <= after)
        continue;
      is_any_gone |= revision <= floor();
      if (revision <= floor()) continue;
      expected.push_back(item ? Row{revision, key, item->value, item->created, item->version}
                              : Row{revision, key, {}, 0, 0});
    }
    std::ranges::stable_sort(expected, std::greater(),
                             [](const Row& row) { return std::get<0>(row); });
    const auto [rows, end] = ask({range,
                                  kv::PastPlace{Revision(newest), {}},
                                  {},
                                  Revision(after),
                                  static_cast<std::uint32_t>(prng.between(1, 30))});
    EXPECT_EQ(rows, expected);
    if (end == ErrorCode::ok) {
      EXPECT_FALSE(is_any_gone);
    } else {
      EXPECT_EQ(end, ErrorCode::pruned);
      EXPECT_LT(after, std::min(floor(), newest));
    }
  }

  void check_lookup() {
    const std::string key = ledger.key();
    const std::uint64_t height = ledger.prng.below(ledger.revisions.size());
    const std::uint64_t revision = ledger.revisions[height];
    const bool by_time = ledger.prng.chance(1, 2);
    kv::PastQuery query{.range = kv::KeyRange::of_key(key), .is_lookup = true};
    by_time ? void(query.time = Timestamp(1000 * height + 500))
            : void(query.from = {Revision(revision), {}});
    auto [rows, end] = ask(query);
    const auto then = ledger.model.state_at(revision);
    const auto item = then.find(key);
    if (end == ErrorCode::pruned) {
      const bool is_gone = revision < floor() + (by_time ? 1 : 0) ||
                           (item != then.end() && item->second.revision <= floor());
      EXPECT_TRUE(is_gone && floor() > 0);
      return;
    }
    EXPECT_EQ(end, ErrorCode::ok);
    std::erase_if(rows, [](const Row& row) { return !std::get<2>(row); });
    std::vector<Row> expected;
    if (item != then.end())
      expected.emplace_back(item->second.revision, key, item->second.value, item->second.created,
                            item->second.version);
    EXPECT_EQ(rows, expected);
  }

  // Page by page, as a watcher does.
  void check_watch() {
    Prng& prng = ledger.prng;
    const Revision newest(ledger.model.revision());
    kv::ChangeQuery query{ledger.range(),
                          kv::PastPlace{Revision(prng.below(newest.value() + 1) + 1), {}},
                          prng.chance(1, 2)};
    while (query.from->revision <= newest) {
      const auto page = reader().follow(query, newest, prng.between(1, 400));
      if (!page) {
        EXPECT_EQ(page.error().code, ErrorCode::pruned);
        EXPECT_TRUE(query.previous ? floor() > 0 : query.from->revision.value() <= floor());
        return;
      }
      ASSERT_EQ(sim::compare_page(ledger.model, query, *page), "");
      ASSERT_FALSE(page->next == *query.from);
      query.from = page->next;
    }
  }

  void check() {
    for (int i = 0; i < 15; ++i) {
      check_listing();
      check_lookup();
      check_watch();
    }
  }

  RandomLedger ledger;
  sim::SimulatedDisk disk;
  std::optional<Store> store;
  Height snapshot;
  Height first_block{1};

 private:
  std::size_t table_changes_;
};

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

TEST(History, BeginsAfterASnapshotThatItDoesNotLeadUpTo) {
  HistoryNode node(1);
  node.grow(30);
  node.take_snapshot();
  for (int i = 0; i < 30; ++i) (void)node.ledger.grow();  // as an older program, or a peer
  node.snapshot = Height(50);
  node.start();
  EXPECT_EQ(node.store->first(), Height(51));
  node.check();

  Store earlier = node.store->beginning();
  engine::AppliedState state(RandomLedger::kCluster);
  for (std::size_t i = 0; i < 50; ++i)
    ASSERT_TRUE(earlier.add(state.apply_block(node.ledger.blocks[i])->record).ok());
  ASSERT_TRUE(earlier.save().ok());
  node.store->prepend(earlier);
  EXPECT_EQ(node.floor(), 0U);
  node.check();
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
