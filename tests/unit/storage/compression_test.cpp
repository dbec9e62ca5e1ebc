#include <gtest/gtest.h>

#include <functional>

#include "base/prng.hpp"
#include "unit/storage/snapshot_fixture.hpp"

namespace paxledger::storage {
namespace {

constexpr std::uint64_t kSmallPieces = 700;

bool compress_all(SnapshotNode& node) {
  while (const auto work = node.blocks().begin_compression()) {
    const auto bytes = compress_block_file(node.disk, work->path, work->target, {}, kSmallPieces);
    const auto size = bytes ? std::optional(*bytes) : std::nullopt;
    if (!node.blocks().end_compression(*work, size) || !size) return false;
  }
  return true;
}

std::unique_ptr<SnapshotNode> plain_node() {
  return std::make_unique<SnapshotNode>(50, std::vector<std::uint64_t>{5, 35, 45});
}

std::unique_ptr<SnapshotNode> compressed_node() {
  auto node = plain_node();
  EXPECT_TRUE(compress_all(*node));
  return node;
}

void expect_blocks_from(SnapshotNode& node, std::uint64_t first) {
  EXPECT_EQ(node.blocks().first().value(), first);
  for (std::uint64_t height = first; height <= node.blocks().height().value(); ++height) {
    const auto read = node.blocks().read(Height(height), 0);
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(read->front().view(), ledger::encode_block(SnapshotNode::chain()[height - 1]));
  }
  EXPECT_TRUE(verify_blocks(node.disk, kBlockPlace, node.blocks().extent(), {})->intact());
}

TEST(Compression, ShrinksAllFilesButTheLastAndKeepsTheirBytes) {
  const auto plain = plain_node();
  const auto node = compressed_node();
  for (const Height file : node->files()) {
    const auto opened = open_block_file(node->disk, block_path(file.value()));
    EXPECT_EQ(opened->compressed_bytes == 0, file == node->files().back());
    std::string bytes(opened->size + 1, '\0');
    bytes.resize(*opened->file->read_at(0, bytes));
    EXPECT_EQ(bytes, plain->disk.content(block_path(file.value())));
  }
  const auto extent = node->blocks().extent();
  EXPECT_EQ(extent.bytes, plain->blocks().extent().bytes);
  EXPECT_LT(extent.stored_bytes, extent.bytes * 4 / 5);
  ASSERT_TRUE(node->start());
  EXPECT_EQ(node->blocks().extent().stored_bytes, extent.stored_bytes);
  EXPECT_FALSE(node->blocks().begin_compression());
}

TEST(Compression, SurvivesEveryCrash) {
  crash_everywhere(plain_node, compress_all, [](SnapshotNode& node, bool /*is_done*/) {
    EXPECT_EQ(node.applied, 50U);
    EXPECT_TRUE(node.verifies());
    EXPECT_EQ(node.count("d/blocks"), node.files().size());
    ASSERT_TRUE(compress_all(node));
    node.append_through(60);
    expect_blocks_from(node, 1);
  });
}

TEST(Compression, OnAFullDiskChangesNothing) {
  const auto node = plain_node();
  const std::uint64_t used = node->disk.bytes_used();
  node->disk.limit_bytes(used + 100);
  EXPECT_FALSE(compress_all(*node));
  EXPECT_EQ(node->disk.bytes_used(), used);
  expect_blocks_from(*node, 1);
}

TEST(Compression, NoChangedByteGivesAWrongBlock) {
  const auto node = compressed_node();
  const std::string path = block_path(node->files()[1].value());
  const std::string whole = node->disk.content(path);
  const std::string plain = plain_node()->disk.content(path);
  std::vector<std::string> changed{whole + "x"};
  for (std::size_t offset = 0; offset < whole.size(); ++offset) {
    changed.push_back(whole.substr(0, offset));
    changed.push_back(whole);
    changed.back()[offset] = static_cast<char>(whole[offset] ^ 0x41);
  }
  std::size_t harmless = 0;
  for (const std::string& bytes : changed) {
    node->disk.overwrite(path, bytes);
    if (!node->verifies()) continue;
    ++harmless;  // unused bits of a frame
    std::string read(plain.size(), '\0');
    ASSERT_TRUE(open_block_file(node->disk, path)->file->read_at(0, read));
    EXPECT_EQ(read, plain);
  }
  EXPECT_LT(harmless, changed.size() / 50);
}

TEST(Compression, DamageIsCutOffAndWrittenAgain) {
  const auto damaged = [] {
    auto node = std::make_unique<SnapshotNode>(30, std::vector<std::uint64_t>{});
    EXPECT_TRUE(compress_all(*node));
    const std::string path = block_path(node->files()[1].value());
    node->disk.flip(path, node->disk.content(path).size() - 20, 1);
    return node;
  };
  crash_everywhere(
      damaged, [](SnapshotNode& node) { return node.start().ok(); },
      [](SnapshotNode& node, bool /*is_done*/) {
        ASSERT_EQ(node.files().size(), 2U);
        EXPECT_GT(node.applied, node.files()[1].value());
        EXPECT_EQ(node.storage->repair_through, Height(30));
        node.append_through(40);
        expect_blocks_from(node, 1);
      });
}

TEST(Compression, GivesWayToAQuarantine) {
  for (std::uint64_t first = 7; first < 30; ++first) {
    SnapshotNode node(50, {5});
    ASSERT_TRUE(compress_all(node));
    ASSERT_TRUE(node.start());
    ASSERT_TRUE(node.blocks().quarantine_from(Height(first)));
    node.append_through(50);
    const auto work = node.blocks().begin_compression();
    const auto bytes = compress_block_file(node.disk, work->path, work->target);
    ASSERT_TRUE(node.blocks().quarantine_from(work->first.next()));
    ASSERT_TRUE(node.blocks().end_compression(*work, *bytes));
    node.append_through(60);
    ASSERT_TRUE(node.start());
    EXPECT_EQ(node.applied, 60U);
    expect_blocks_from(node, 1);
  }
}

constexpr std::uint64_t kSampledPiece = 4096;

// Judges a file of 256 pieces, whose bytes are random except where `is_text` holds for the offset.
bool sample_shrinks(const std::function<bool(std::uint64_t)>& is_text) {
  Prng random(Seed{1});
  std::string bytes(256 * kSampledPiece, 't');
  for (std::size_t offset = 0; offset < bytes.size(); ++offset) {
    if (!is_text(offset)) bytes[offset] = static_cast<char>(random.between(0, 255));
  }
  const auto node = plain_node();
  node->disk.overwrite(block_path(1), bytes);
  return *would_shrink(node->disk, block_path(1), kSampledPiece);
}

TEST(Sampling, LeavesAFileThatWouldSaveLessThanATenth) {
  EXPECT_FALSE(sample_shrinks([](std::uint64_t /*offset*/) { return false; }));
  EXPECT_FALSE(sample_shrinks([](std::uint64_t offset) { return offset % kSampledPiece < 200; }));
  EXPECT_TRUE(sample_shrinks([](std::uint64_t offset) { return offset % kSampledPiece < 800; }));
}

TEST(Sampling, FindsAnEighthOfTextAnywhereInAFile) {
  for (const std::uint64_t first : {0U, 17U, 112U, 224U}) {
    const auto is_text = [first](std::uint64_t offset) {
      return offset / kSampledPiece >= first && offset / kSampledPiece < first + 32;
    };
    EXPECT_TRUE(sample_shrinks(is_text)) << first;
  }
}

TEST(Sampling, FindsTextThatAlternatesWithRandomBytes) {
  for (const std::uint64_t run : {1U, 2U, 4U, 8U, 16U}) {
    for (const std::uint64_t phase : {0U, 1U}) {
      const auto is_text = [run, phase](std::uint64_t offset) {
        return offset / kSampledPiece / run % 2 == phase;
      };
      EXPECT_TRUE(sample_shrinks(is_text)) << run << " pieces each, phase " << phase;
    }
  }
}

TEST(Sampling, AFileThatWasLeftPlainIsOfferedAgainAfterAStart) {
  const auto node = plain_node();
  const Height first = node->files().front();
  node->blocks().leave_plain(*node->blocks().begin_compression());
  ASSERT_TRUE(compress_all(*node));
  EXPECT_EQ(open_block_file(node->disk, block_path(first.value()))->compressed_bytes, 0U);
  expect_blocks_from(*node, 1);

  ASSERT_TRUE(node->start());
  EXPECT_EQ(node->blocks().begin_compression()->first, first);
}

TEST(Sampling, AFileThatWasLeftPlainIsOfferedAgainOnceItHasChanged) {
  SnapshotNode node(50, {});
  node.blocks().leave_plain(*node.blocks().begin_compression());
  ASSERT_TRUE(node.blocks().quarantine_from(Height(3)));
  node.append_through(50);
  EXPECT_EQ(node.blocks().begin_compression()->first, Height(1));
}

bool prune_below(SnapshotNode& node, Height first) {
  return node.blocks().prune(Height(45), {}, first) &&
         (node.blocks().first() == first || node.blocks().cut(first)) &&
         sweep_blocks(node.disk, "d/blocks", first, {"a/node"});
}

TEST(Cutting, SurvivesEveryCrashAndLeavesAWholeArchive) {
  const auto with_short_head = [] {
    return std::make_unique<SnapshotNode>(9, std::vector<std::uint64_t>{7, 8});
  };
  using Make = std::unique_ptr<SnapshotNode> (*)();
  for (const auto& [make, first] : {std::pair<Make, Height>{plain_node, Height(17)},
                                    {compressed_node, Height(17)},
                                    {with_short_head, Height(4)}}) {
    const std::uint64_t height = make()->blocks().height().value();
    const auto prune = [first = first](SnapshotNode& node) { return prune_below(node, first); };
    crash_everywhere(make, prune, [&, first = first](SnapshotNode& node, bool /*is_done*/) {
      EXPECT_EQ(node.applied, height);
      EXPECT_TRUE(node.verifies());
      ASSERT_TRUE(prune(node));
      EXPECT_EQ(node.count("d/blocks"), node.files().size() + 1);
      node.append_through(60);
      expect_blocks_from(node, first.value());

      BlockStore::Extent archived{.height = Height(first.value() - 1)};
      const auto files = list_block_files(node.disk, "a/node");
      for (const Height file : *files) {
        archived.files.push_back(
            {file, open_block_file(node.disk, "a/node/" + block_file_name(file))->size});
      }
      const auto report =
          verify_blocks(node.disk, {"a/node", "", kBlockPlace.cluster}, archived, {});
      EXPECT_TRUE(report->intact());
      EXPECT_EQ(report->height, archived.height);
    });
  }
}

TEST(Cutting, OnAFullDiskChangesNothing) {
  const auto node = plain_node();
  node->disk.limit_bytes(node->disk.bytes_used());
  EXPECT_EQ(node->blocks().cut(Height(3)).error().code, ErrorCode::disk_full);
  node->disk.limit_bytes(UINT64_MAX);
  node->append_through(60);
  expect_blocks_from(*node, 1);
}

TEST(Cutting, DropsTheCompressionOfItsFile) {
  const auto node = plain_node();
  const auto work = node->blocks().begin_compression();
  const auto bytes = compress_block_file(node->disk, work->path, work->target);
  ASSERT_TRUE(prune_below(*node, Height(3)));
  EXPECT_TRUE(node->blocks().compresses_pruned_file());
  ASSERT_TRUE(node->blocks().end_compression(*work, *bytes));
  EXPECT_EQ(node->count("d/blocks"), node->files().size() + 1);
  expect_blocks_from(*node, 3);
}

}  // namespace
}  // namespace paxledger::storage
