// A repair that has replaced only the end of a block file.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "disk/storage/blocks/block_file.hpp"
#include "scenario/long_ledger.hpp"

namespace paxledger::sim {
namespace {

// A bit of this block flips in each file of the node that has it.
void rot_block(World& world, NodeId node, Height height) {
  NodeDisk& disk = world.disk(node);
  const std::string block = ledger::encode_block(world.history().block(height));
  for (const std::string& path : disk.disk().paths()) {
    if (!path.starts_with(disk.paths().blocks())) continue;
    const std::size_t offset = disk.disk().content(path).find(block);
    if (offset != std::string::npos) disk.suffer({Rot::Kind::flipped, path, offset + 30});
  }
}

// Only node 3 has the first block of a damaged file, and it is down. So a new file takes over the
// other heights, and the old file stays. The new one is then deleted under the running node.
TEST(UnfinishedRepair, LeavesTheLastCopyOfABlockAndTheNodeUsesIt) {
  Options options = LongLedger::options();
  options.disk.compressed_piece_bytes = 0;
  LongLedger play(options);
  World& world = play.world();
  NodeDisk& disk = world.disk(kOne);
  for (const NodeId node : world.nodes()) world.sync_blocks(node);
  const std::vector<Height> firsts = *storage::list_block_files(disk.disk(), disk.paths().blocks());
  const Height first = firsts.at(1);
  const Height last = storage::height_below(firsts.at(2));
  ASSERT_GT(last, first.next());

  play.leave();
  rot_block(world, kTwo, first);
  rot_block(world, kOne, first);
  rot_block(world, kOne, first.next());
  world.verify(kOne);
  play.run(std::chrono::seconds(5));
  const std::string new_file = disk.paths().blocks() + "/" + storage::block_file_name(first.next());
  ASSERT_TRUE(*disk.disk().exists(new_file));

  disk.suffer({Rot::Kind::deleted, new_file, 0});
  rot_block(world, kTwo, last);
  rot_block(world, kThree, last);
  world.restart(kThree);
  play.run(std::chrono::seconds(10));
  world.check_copies(world.inventories());
  for (const NodeId node : world.nodes()) world.verify(node);
  play.run(std::chrono::seconds(20));
  for (const NodeId node : world.nodes()) {
    EXPECT_TRUE(world.disk(node).inventory().is_whole()) << world.disk(node).inventory().text();
  }
}

}  // namespace
}  // namespace paxledger::sim
