#include "disk/storage/directory.hpp"

#include <gtest/gtest.h>

#include <cstdio>

#include "disk/storage/disk/crc32c.hpp"
#include "disk/storage/recovery/quarantine.hpp"
#include "disk/storage/recovery/recovery.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::storage {
namespace {

const Identity kWanted{
    ClusterId(77),         "bank", NodeId(2), Incarnation(0xABC), {NodeId(1), NodeId(2), NodeId(3)},
    Identity::State::ready};
const std::string kRoot = "data/node-2";

StorageOptions options(OpenMode mode) {
  StorageOptions options;
  options.directory = kRoot;
  options.cluster_name = kWanted.cluster_name;
  options.cluster = kWanted.cluster;
  options.node = kWanted.node;
  options.nodes = kWanted.founders;
  options.mode = mode;
  options.fresh_incarnation = kWanted.incarnation;
  options.log.segment_bytes = 8192;
  return options;
}

Result<RecoveredStorage> recover(Disk& disk, OpenMode mode) {
  return recover_storage(disk, options(mode), {}, {});
}

void initialise(sim::SimulatedDisk& disk) {
  const auto begun = recover(disk, OpenMode::initialise);
  ASSERT_TRUE(begun.ok()) << begun.error().message;
}

TEST(Identity, ComesBackAsItWasWhateverTheName) {
  for (const std::string name : {"bank", "", "a b\\c\n\x01", "größe"}) {
    const Identity identity{ClusterId(0xFEDC),  name, NodeId(65),
                            Incarnation(~0ull), {},   Identity::State::initialising};
    const auto decoded = decode_identity(encode_identity(identity));
    ASSERT_TRUE(decoded.ok()) << name;
    EXPECT_EQ(*decoded, identity);
  }
}

TEST(Identity, IsATextThatAPersonCanRead) {
  const std::string text = encode_identity(kWanted);
  EXPECT_EQ(text.substr(0, text.find("crc32c")),
            "paxledger-data-directory 3\ncluster-id 000000000000004d\ncluster-name bank\nnode 2\n"
            "incarnation 0000000000000abc\nfounders 1 2 3\nstate ready\n");
}

TEST(Identity, IsRefusedAfterAnyFlippedBit) {
  const std::string data = encode_identity(kWanted);
  for (std::size_t offset = 0; offset < data.size(); ++offset) {
    for (unsigned bit = 0; bit < 8; ++bit) {
      std::string flipped = data;
      flipped[offset] = static_cast<char>(flipped[offset] ^ static_cast<char>(1u << bit));
      EXPECT_FALSE(decode_identity(flipped).ok()) << offset << "." << bit;
    }
    EXPECT_FALSE(decode_identity(data.substr(0, offset)).ok()) << offset;
  }
}

TEST(DataDirectory, OfAMarkedNodeFoundsTheCluster) {
  for (const char* cluster : {"bank", "other"}) {
    sim::SimulatedDisk disk;
    ASSERT_TRUE(disk.make_directories("data").ok());
    auto mark = disk.open("data/node-2.never-started", Disk::Access::create);
    ASSERT_TRUE(mark.ok());
    ASSERT_TRUE((*mark)->write_at(0, never_started_text(NodeId(2), cluster)).ok());
    const auto opened = recover(disk, OpenMode::open);
    ASSERT_TRUE(opened.ok());
    EXPECT_EQ(opened->directory.identity().founders.empty(), cluster != kWanted.cluster_name);
    EXPECT_FALSE(*disk.exists("data/node-2.never-started"));
  }
}

TEST(DataDirectory, OfAFounderNamesAllOfThem) {
  sim::SimulatedDisk disk;
  initialise(disk);
  const auto opened = recover(disk, OpenMode::open);
  ASSERT_TRUE(opened.ok());
  EXPECT_EQ(opened->directory.identity().incarnation, kFirstIncarnation);
  EXPECT_EQ(opened->directory.identity().founders, kWanted.founders);
}

// It may have lost its disk, and with it votes that still count.
TEST(DataDirectory, ThatIsEmptyBecomesThatOfANewIncarnation) {
  sim::SimulatedDisk disk;
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto opened = recover(disk, OpenMode::open);
    ASSERT_TRUE(opened.ok()) << opened.error().message;
    EXPECT_EQ(opened->directory.identity().incarnation, kWanted.incarnation);
    EXPECT_TRUE(opened->directory.identity().founders.empty());
  }
}

TEST(DataDirectory, RefusesToBeginOverAnOldOne) {
  sim::SimulatedDisk disk;
  initialise(disk);
  EXPECT_FALSE(recover(disk, OpenMode::initialise).ok());
  disk.lose(kRoot + "/identity");
  EXPECT_FALSE(recover(disk, OpenMode::initialise).ok());
  const auto opened = recover(disk, OpenMode::open);
  ASSERT_TRUE(opened.ok());
  EXPECT_EQ(opened->directory.identity().incarnation, kWanted.incarnation);
}

TEST(DataDirectory, RefusesAnotherClusterOrNode) {
  sim::SimulatedDisk disk;
  initialise(disk);
  auto other = options(OpenMode::open);
  other.node = NodeId(3);
  const auto node = recover_storage(disk, other, {}, {});
  ASSERT_FALSE(node.ok());
  EXPECT_NE(node.error().message.find("belongs to node 2 of cluster 'bank', not to node 3"),
            std::string::npos);
  other.node = NodeId(2);
  other.cluster = ClusterId(78);
  EXPECT_FALSE(recover_storage(disk, other, {}, {}).ok());
}

TEST(DataDirectory, RefusesAnotherFormat) {
  sim::SimulatedDisk disk;
  initialise(disk);
  for (const std::string version : {"2", "9"}) {
    const std::string text = "paxledger-data-directory " + version + "\nwhatever comes then\n";
    char sum[24];
    std::snprintf(sum, sizeof sum, "crc32c %08x\n", crc32c(text));
    disk.overwrite(kRoot + "/identity", text + sum);
    for (const OpenMode mode : {OpenMode::open, OpenMode::initialise}) {
      const auto opened = recover(disk, mode);
      ASSERT_FALSE(opened.ok());
      EXPECT_EQ(opened.error().code, ErrorCode::configuration);
      const char* const expected = version == "2" ? "format 2, and this program reads format 3"
                                                  : "format 9, and this program reads format 8";
      EXPECT_NE(opened.error().message.find(expected), std::string::npos);
    }
  }
}

TEST(DataDirectory, WithADamagedIdentityBecomesThatOfANewIncarnation) {
  sim::SimulatedDisk disk;
  {
    auto begun = recover(disk, OpenMode::initialise);
    ASSERT_TRUE(begun.ok());
    const std::vector<paxos::DurableRecord> records{
        paxos::PromiseRecord{{Epoch(1), Round(5), NodeId(1)}}};
    ASSERT_TRUE(begun->log->append(records).ok());
  }
  disk.flip(kRoot + "/identity", 40, 1);
  const auto opened = recover(disk, OpenMode::open);
  ASSERT_TRUE(opened.ok()) << opened.error().message;
  EXPECT_EQ(opened->directory.identity().incarnation, kWanted.incarnation);
  EXPECT_TRUE(opened->durable.promised.is_none());
  EXPECT_EQ(disk.list(kRoot + "/quarantine")->size(), 2u) << "identity and log are kept";
}

TEST(DataDirectory, CanBeBegunAgainWhereverACrashStruck) {
  using Unsynced = sim::SimulatedDisk::Unsynced;
  Prng random(Seed{3});
  for (const OpenMode mode : {OpenMode::initialise, OpenMode::open}) {
    sim::SimulatedDisk rehearsal;
    ASSERT_TRUE(recover(rehearsal, mode).ok());
    for (const Unsynced unsynced : {Unsynced::lost, Unsynced::kept, Unsynced::torn}) {
      for (std::uint64_t at = 0; at < rehearsal.operations(); ++at) {
        SCOPED_TRACE("crash at operation " + std::to_string(at));
        sim::SimulatedDisk disk;
        disk.crash_at(at);
        (void)recover(disk, mode);
        disk.power_loss(unsynced, random);
        const auto opened = recover(disk, mode);
        if (mode == OpenMode::initialise && !opened.ok()) {
          EXPECT_NE(opened.error().message.find("is not empty"), std::string::npos)
              << opened.error().message;
          continue;  // it had begun already
        }
        ASSERT_TRUE(opened.ok()) << opened.error().message;
        const auto& identity = opened->directory.identity();
        EXPECT_EQ(identity.founders.empty(), mode == OpenMode::open);
        EXPECT_EQ(identity.incarnation == kFirstIncarnation, mode == OpenMode::initialise);
        EXPECT_EQ(opened->damage, "");
      }
    }
  }
}

void put_mark(Disk& disk) {
  ASSERT_TRUE(disk.make_directories("data").ok());
  auto file = disk.open(kRoot + ".never-started", Disk::Access::create);
  ASSERT_TRUE(file.ok());
  ASSERT_TRUE((*file)->sync().ok());
  ASSERT_TRUE(disk.sync_directory("data").ok());
}

TEST(DataDirectory, IsNotTakenForOneThatNeverBeganWhereverACrashStruck) {
  using Unsynced = sim::SimulatedDisk::Unsynced;
  Prng random(Seed{4});
  for (const OpenMode mode : {OpenMode::initialise, OpenMode::open}) {
    sim::SimulatedDisk rehearsal;
    put_mark(rehearsal);
    const std::uint64_t before = rehearsal.operations();
    ASSERT_TRUE(recover(rehearsal, mode).ok());
    EXPECT_FALSE(*rehearsal.exists(kRoot + ".never-started"));
    for (const Unsynced unsynced : {Unsynced::lost, Unsynced::kept, Unsynced::torn}) {
      for (std::uint64_t at = before; at < rehearsal.operations(); ++at) {
        SCOPED_TRACE("crash at operation " + std::to_string(at));
        sim::SimulatedDisk disk;
        put_mark(disk);
        disk.crash_at(at);
        (void)recover(disk, mode);
        disk.power_loss(unsynced, random);
        EXPECT_FALSE(*disk.exists(kRoot + ".never-started") && *disk.exists(kRoot + "/identity"))
            << "a node that may have voted counts as one that never began";
      }
    }
  }
}

TEST(DataDirectory, OfANodeThatRunsTakesAwayAMarkThatSaysItNeverBegan) {
  sim::SimulatedDisk disk;
  initialise(disk);
  put_mark(disk);
  ASSERT_TRUE(recover(disk, OpenMode::open).ok());
  EXPECT_FALSE(*disk.exists(kRoot + ".never-started"));
}

TEST(Quarantine, KeepsTheNewestFilesWithinItsBound) {
  sim::SimulatedDisk disk;
  ASSERT_TRUE(disk.make_directories("q").ok());
  for (const char* name : {"z", "a", "a", "m"}) {
    const auto path = quarantine_path(disk, name, "q");
    ASSERT_TRUE(path.ok());
    ASSERT_TRUE((*disk.open(*path, Disk::Access::create))->write_at(0, "1234567890").ok());
  }
  ASSERT_TRUE(clean_quarantine(disk, "q", 25).ok());
  EXPECT_EQ(*disk.list("q"), (std::vector<std::string>{"000003.a", "000004.m"}));
}

}  // namespace
}  // namespace paxledger::storage
