// What a base has, and how many blocks are read for it.
#include "disk/history/base_source.hpp"

#include <gtest/gtest.h>

#include "unit/history/history_node.hpp"

namespace paxledger::history {
namespace {

class BaseSourceTest : public testing::Test {
 protected:
  static constexpr std::size_t kBlocks = 40;

  // Neighbouring keys are in different blocks.
  void write(std::size_t keys, const std::function<std::string(std::size_t)>& value_of) {
    for (std::size_t block = 0; block < kBlocks; ++block) {
      kv::TransactionWriter writer;
      for (std::size_t key = block; key < keys; key += kBlocks)
        writer.then({kv::Step::Kind::put, {std::to_string(100000 + key)}, value_of(key)});
      ASSERT_TRUE(node.store->add(node.ledger.run(kv::Transaction{writer.encode()})).ok());
    }
  }

  // Overwrites the keys, and compares the base of the moment before with the state then.
  void check(std::size_t keys, std::size_t batch_bytes) {
    BaseSource source(node.store->last(), batch_bytes);
    const State then = node.state();
    const kv::KeyRange written = kv::KeyRange::of_prefix("1");
    ASSERT_EQ(then.tree.totals(written).keys, keys);
    std::string expected;
    for (auto cursor = then.tree.walk(written, false); const auto entry = cursor.next();)
      kv::append_entry(expected, *entry);
    std::string found;
    for (int turn = 0;; ++turn) {
      // The second time, some keys are found already.
      if (turn < 2) write(turn == 0 ? keys / 4 : keys, [](std::size_t) { return "new"; });
      Reader reader = node.reader();
      const auto entries = source.next(reader, node.state()).value();
      if (!entries) break;
      found += *entries;
      largest = std::max(largest, entries->size());
    }
    EXPECT_TRUE(found == expected);
  }

  HistoryNode node{1};
  std::size_t largest = 0;  // of the pieces that the source gave
};

TEST_F(BaseSourceTest, ReadsABlockOncePerBatch) {
  constexpr std::size_t kKeys = std::size_t{3} * 4096;
  write(kKeys, [](std::size_t key) { return std::to_string(key) + std::string(1000, 'v'); });
  check(kKeys, 32 << 20);
  // A turn may end within a block, and the first batch has one key.
  EXPECT_LT(node.blocks_read, 2 * kBlocks);
}

TEST_F(BaseSourceTest, LeavesToTheNextBatchWhatIsLargerThanExpected) {
  constexpr std::size_t kKeys = 5000;
  constexpr std::size_t kBatchBytes = 300'000;
  write(kKeys,
        [](std::size_t key) { return std::string(key / 100 == 45 ? 20'000 : key % 9, 'v'); });
  check(kKeys, kBatchBytes);
  EXPECT_LE(largest, kBatchBytes);
}

}  // namespace
}  // namespace paxledger::history
