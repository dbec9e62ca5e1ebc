// A node as far as its history goes, with checks of its answers against the model.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <tuple>

#include "disk/history/base_source.hpp"
#include "disk/history/reader.hpp"
#include "sim/checks/model_changes.hpp"
#include "sim/disk/simulated_disk.hpp"
#include "unit/history/random_ledger.hpp"

namespace paxledger::history {

// revision, key, value, created, version
using Row = std::tuple<std::uint64_t, std::string, std::optional<std::string>, std::uint64_t,
                       std::uint64_t>;

inline Row row_of(const kv::PastChange& change) {
  return {change.revision.value(), std::string(change.key.view()),
          change.value ? std::optional(std::string(change.value->view())) : std::nullopt,
          change.created.value(), change.version};
}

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
                         {snapshot, state.head().hash, state.store().revision(), first_block},
                         table_changes_);
    // A crash may come between a base and the pruning that it was written for.
    if (store->base() != nullptr)
      first_block = std::max(first_block, store->base()->height().next());
    while (state.height() < ledger.state.height()) {
      EXPECT_TRUE(
          store->add(state.apply_block(ledger.blocks[state.height().value()])->record).ok());
    }
    store->check_invariants();
  }
  void grow(int blocks) {
    while (blocks-- > 0) {
      EXPECT_TRUE(store->add(ledger.grow()).ok());
      store->check_invariants();
    }
  }
  void take_snapshot() {
    if (store->save()) snapshot = store->last();
  }

  [[nodiscard]] State state() const {
    return {ledger.state.store().tree(), ledger.state.store().revision()};
  }
  // As a node does: only once it has the base.
  void prune(Height first) {
    if (first <= first_block) return;
    const Height height(first.value() - 1);
    BaseSource source(height, height.value() % 5 * 500);  // down to batches of one key
    const auto next = [&] {
      Reader each = reader();
      auto entries = source.next(each, state());
      source.check_invariants();
      return entries;
    };
    if (!write_base(disk, "/node/history", height, next)) return;
    first_block = first;
    if (!store->use_base(height)) return;
    const bool is_exact = first <= snapshot && ledger.prng.chance(1, 2);  // as in a kv::Prune
    (void)(is_exact ? store->cut(first) : store->prune(first));
  }

  Reader reader() {
    store->check_invariants();
    const auto read = [this](Height height) -> Result<SharedBytes> {
      EXPECT_GE(height, first_block);
      ++blocks_read;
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
    for (const auto& [key, item, revision, previous, expired, order, time] :
         ledger.model.changes()) {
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
  std::size_t blocks_read = 0;

 private:
  std::size_t table_changes_;
};

}  // namespace paxledger::history
