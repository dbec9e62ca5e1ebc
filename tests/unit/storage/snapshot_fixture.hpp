// A data directory with snapshots. The state is only the head of the chain.
#pragma once

#include <optional>

#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/recovery/recovery.hpp"
#include "unit/storage/block_fixture.hpp"

namespace paxledger::storage {

struct SnapshotNode {
  static inline const HistoryPolicy kPruneAll{.bytes_max = 0};
  static constexpr std::size_t kPieces = 4;

  static const std::vector<ledger::Block>& chain() {
    static const auto blocks = make_chain(100);
    return blocks;
  }
  static std::string path(std::uint64_t height, std::string_view suffix = kSnapshotSuffix) {
    return "d/snapshots/" + height_name(Height(height), suffix);
  }
  static Result<ChainHead> load(SnapshotReader& reader) {
    std::string all;
    const auto read = reader.read_all([&](const SharedBytes& piece) -> Result<void> {
      all += piece.view();
      return {};
    });
    if (!read) return read.error();
    return ChainHead{Height(read_le<std::uint64_t>(all, 0)), Digest::from(all.substr(8, 32))};
  }

  // With `blocks` blocks in files of about ten, and these snapshots.
  SnapshotNode(std::uint64_t blocks, const std::vector<std::uint64_t>& heights,
               const HistoryPolicy& history = {}) {
    options.blocks.history = history;
    EXPECT_TRUE(start());
    append_through(blocks);
    for (const std::uint64_t height : heights) EXPECT_TRUE(write(height));
  }

  Result<void> start() {
    storage.reset();
    from = applied = 0;
    const auto restore = [this](SnapshotReader& reader) {
      auto head = load(reader);
      if (head) from = applied = head->height.value();
      return head;
    };
    const auto apply = [this](const ledger::Block& block) -> Result<void> {
      EXPECT_EQ(block.hash, chain()[applied++].hash);
      return {};
    };
    auto found =
        recover_storage(disk, options, apply, {}, {restore, [this] { from = applied = 0; }});
    if (!found) return found.error();
    storage = std::move(*found);
    EXPECT_EQ(blocks().height().value(), applied);
    EXPECT_EQ(snapshots().newest().value(), from);
    return {};
  }

  void append_through(std::uint64_t height) {
    EXPECT_TRUE(
        blocks().append(std::span(chain()).first(height).subspan(blocks().height().value())));
    EXPECT_TRUE(storage->log->trim(*blocks().sync()));
  }

  Result<std::uint64_t> write(std::uint64_t height, const Pace& pace = {},
                              std::optional<Digest> hash = {}) {
    std::string piece;
    append_le(piece, height);
    piece += hash.value_or(chain()[height - 1].hash).view();
    piece.resize(200, 's');
    std::size_t count = 0;
    return snapshots().write(
        Height(height), [&] { return ++count <= kPieces ? std::optional(piece) : std::nullopt; },
        pace);
  }

  Result<void> prune(const std::string& archive = {}, Timestamp now = {}) {
    const auto through = snapshots().trim(Height(0));
    if (!through) return through.error();
    if (auto pruned = blocks().prune(*through, now); !pruned) return pruned;
    return sweep_blocks(disk, "d/blocks", blocks().first(), {archive});
  }

  // Returns the number of frames that were sent.
  Result<std::size_t> fetch(SnapshotNode& peer, std::size_t frames_max = SIZE_MAX) {
    std::size_t count = 0;
    for (SnapshotStore::Received state; !state.complete && count < frames_max; ++count) {
      const auto stored =
          snapshots().receive(*peer.snapshots().read(peer.snapshots().newest(), state.next));
      if (!stored) return stored.error();
      state = *stored;
    }
    return count;
  }

  bool verifies() { return verify_directory(*disk.copy(), "d", {}, load)->intact(); }
  std::vector<Height> files() { return *list_block_files(disk, "d/blocks"); }
  std::size_t count(const std::string& directory) { return disk.list(directory)->size(); }
  BlockStore& blocks() { return *storage->blocks; }
  SnapshotStore& snapshots() { return *storage->snapshots; }

  sim::SimulatedDisk disk;
  StorageOptions options{.directory = "d",
                         .cluster_name = "bank",
                         .cluster = kBlockPlace.cluster,
                         .node = NodeId(2),
                         .fresh_incarnation = Incarnation(9),
                         .log = {8192},
                         .blocks = kSmallFiles};
  std::optional<RecoveredStorage> storage;
  std::uint64_t from = 0;     // the snapshot of the last start
  std::uint64_t applied = 0;  // by the last start
};

// Crashes `work` at each of its disk operations, in each way, and calls `check` after a new start.
template <class Make, class Work, class Check>
void crash_everywhere(Make make, Work work, Check check) {
  using Unsynced = sim::SimulatedDisk::Unsynced;
  bool is_done = false;
  for (std::uint64_t operation = 0; !is_done; ++operation) {
    ASSERT_LT(operation, 500U);
    for (std::uint64_t way = 0; way < 6; ++way) {
      SCOPED_TRACE("operation " + std::to_string(operation) + ", way " + std::to_string(way));
      const std::unique_ptr<SnapshotNode> node = make();
      node->disk.crash_at(node->disk.operations() + operation);
      is_done = work(*node);
      // The process is killed and starts again; the power fails only then.
      if (way == 0) {
        node->disk.restart();
        ASSERT_TRUE(node->start());
      }
      Prng random(Seed{operation * 10 + way});
      node->disk.power_loss(way < 2    ? Unsynced::lost
                            : way == 2 ? Unsynced::kept
                                       : Unsynced::random,
                            random);
      const std::uint64_t before = node->applied;
      ASSERT_TRUE(node->start());
      EXPECT_TRUE(way != 0 || node->applied == before) << "what a start relies on is durable";
      check(*node, is_done);
    }
  }
}

}  // namespace paxledger::storage
