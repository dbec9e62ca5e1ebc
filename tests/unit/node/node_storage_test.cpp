#include "servers/node/storage/node_storage.hpp"

#include <gtest/gtest.h>
#include <poll.h>
#include <spdlog/spdlog.h>

#include <filesystem>

#include "core/engine/writes/batch.hpp"
#include "core/ledger/chain.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "disk/storage/recovery/lost_blocks.hpp"
#include "disk/storage/recovery/quarantine.hpp"
#include "servers/node/exit_codes.hpp"

namespace paxledger::node {
namespace {

using storage::OpenMode;

// A node's directory in a temporary folder. Its threads are real.
class NodeStorageTest : public testing::Test {
 protected:
  void SetUp() override {
    spdlog::set_level(spdlog::level::off);
    folder_ = std::filesystem::path(testing::TempDir()) /
              ("node-storage-" +
               std::string(testing::UnitTest::GetInstance()->current_test_info()->name()));
    std::filesystem::remove_all(folder_);
    configuration_.cluster = "demo";
    configuration_.cluster_id = ledger::cluster_id("demo");
    configuration_.data_dir = folder_;
    configuration_.nodes = {{NodeId(1), {"127.0.0.1", 1}, {"127.0.0.1", 2}, {"127.0.0.1", 3}}};
    configuration_.service.log_segment_bytes = std::size_t{64} << 10;
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  std::variant<NodeStorage::Opened, StartFailure> open(OpenMode mode) {
    return NodeStorage::open(disk_, configuration_, NodeId(1), mode, log_durable_event_, *events_);
  }
  // Expects that it opens.
  NodeStorage::Opened must_open(OpenMode mode) {
    auto opened = open(mode);
    if (const auto* failure = std::get_if<StartFailure>(&opened)) {
      ADD_FAILURE() << failure->message;
    }
    return std::move(std::get<NodeStorage::Opened>(opened));
  }
  void expect_refusal(OpenMode mode, const std::string& said) {
    const auto opened = open(mode);
    ASSERT_TRUE(std::holds_alternative<StartFailure>(opened)) << "it was opened";
    const auto& failure = std::get<StartFailure>(opened);
    EXPECT_EQ(failure.exit_code, kExitDirectory) << failure.message;
    EXPECT_NE(failure.message.find(said), std::string::npos) << failure.message;
  }

  static void wait_readable(int descriptor) {
    pollfd item{descriptor, POLLIN, 0};
    ASSERT_EQ(::poll(&item, 1, 10'000), 1) << "nothing came within 10 s";
  }
  void wait_durable(const NodeStorage& node_storage, Ticket ticket) {
    while (node_storage.durable() < ticket) {
      wait_readable(log_durable_event_.fd());
      log_durable_event_.clear();
    }
  }
  // The next event, which must be of the given kind.
  template <class Kind>
  Kind wait_event() {
    std::vector<Event> events;
    while (events.empty()) {
      wait_readable(events_->fd());
      if (HasFatalFailure()) break;
      events = events_->take_all();
    }
    EXPECT_EQ(events.size(), 1u);
    return std::move(std::get<Kind>(events.at(0)));
  }

  // The next `count` blocks of one and the same chain, each with one command.
  void append_blocks(NodeStorage& node_storage, int count) {
    std::vector<ledger::Block> blocks;
    std::vector<kv::BlockRecord> records;
    for (int i = 0; i < count; ++i) {
      std::string ops;
      append_le(ops, std::uint32_t{3});
      ops += "cmd";
      blocks.push_back(chain_.extend(SharedBytes(std::move(ops)), {"cmd"}, {Timestamp(1)}, 0, 0));
      records.push_back(state_.apply_block(blocks.back())->record);
    }
    node_storage.append(std::move(blocks), std::move(records));
  }

  [[nodiscard]] storage::DirectoryPaths paths() const { return {folder_ / "node-1"}; }
  std::vector<std::uint64_t> lost_heights() {
    std::vector<std::uint64_t> heights;
    const auto files = storage::list_lost_blocks(disk_, paths());
    for (const storage::LostFile& file : *files) {
      EXPECT_TRUE(storage::read_lost_blocks(disk_, file, [&](const ledger::Block& block) {
        heights.push_back(block.header.height.value());
        return Result<void>();
      }));
    }
    return heights;
  }

  // Leaves a log with `slots` acceptances of one ballot, and no block. Then applies the first
  // `same` of them, and one other value.
  void replace_logged(std::uint64_t slots, std::uint64_t same) {
    const auto value = [](std::uint64_t time) {
      return engine::encode_batch({Timestamp(time)}, 0, {});
    };
    {
      std::vector<paxos::DurableRecord> records;
      for (std::uint64_t slot = 1; slot <= slots; ++slot) {
        records.emplace_back(
            paxos::AcceptRecord{{Epoch(0), Round(1), NodeId(1)}, Slot(slot), value(slot)});
      }
      must_open(OpenMode::initialise).node_storage->submit(Ticket(1), std::move(records));
    }
    auto opened = must_open(OpenMode::open);
    for (std::uint64_t slot = 1; slot <= same + 1; ++slot) {
      const auto batch = engine::decode_batch(value(slot <= same ? slot : 0));
      const auto applied = opened.recovered.applied.apply_batch(*batch);
      opened.node_storage->append({applied.block}, {applied.record});
    }
  }

  std::filesystem::path folder_;
  engine::AppliedState state_{ledger::cluster_id("demo")};
  config::Configuration configuration_;
  storage::PosixDisk disk_;
  net::Wakeup log_durable_event_ = std::move(*net::Wakeup::create());
  std::unique_ptr<EventMailbox> events_ = std::move(*EventMailbox::create(16));
  ledger::Chain chain_{ledger::cluster_id("demo")};
};

TEST_F(NodeStorageTest, GivesAMissingDirectoryARandomIncarnation) {
  const auto opened = must_open(OpenMode::open);
  EXPECT_EQ(opened.recovered.applied.height(), Height(0));
  EXPECT_TRUE(opened.recovered.damage.empty());
  EXPECT_GT(opened.node_storage->identity().incarnation, kFirstIncarnation);
}

TEST_F(NodeStorageTest, RefusesASecondUserOfTheDirectory) {
  const auto first = must_open(OpenMode::initialise);
  expect_refusal(OpenMode::open, "uses this data directory");
}

TEST_F(NodeStorageTest, RefusesTheDirectoryOfAnotherCluster) {
  { const auto opened = must_open(OpenMode::initialise); }
  configuration_.cluster = "other";
  configuration_.cluster_id = ledger::cluster_id("other");
  expect_refusal(OpenMode::open, "demo");
}

TEST_F(NodeStorageTest, RingsOnceATicketIsDurableAndFindsItsRecordsAgain) {
  {
    const auto opened = must_open(OpenMode::initialise);
    EXPECT_EQ(opened.node_storage->durable(), Ticket(0));
    opened.node_storage->submit(Ticket(7), {paxos::PromiseRecord{{Epoch(1), Round(3), NodeId(1)}}});
    wait_durable(*opened.node_storage, Ticket(7));
    EXPECT_EQ(opened.node_storage->durable(), Ticket(7));
    EXPECT_GE(opened.node_storage->log_report().syncs, 1u);
  }
  const auto again = must_open(OpenMode::open);
  EXPECT_EQ(again.recovered.durable.promised, (paxos::Ballot{Epoch(1), Round(3), NodeId(1)}));
}

TEST_F(NodeStorageTest, ReadsBlocksForPeersAndClients) {
  const auto opened = must_open(OpenMode::initialise);
  append_blocks(*opened.node_storage, 3);
  opened.node_storage->read_for_peer({NodeId(2), Height(2), 1 << 20});
  auto for_peer = wait_event<BlocksRead>();
  EXPECT_EQ(for_peer.to, NodeId(2));
  EXPECT_EQ(for_peer.first, Height(2));
  ASSERT_TRUE(for_peer.blocks.ok());
  EXPECT_EQ(for_peer.blocks->size(), 2u);
  opened.node_storage->read_for_client({RequestKey(9), Height(1), 1});
  auto for_client = wait_event<BlocksRead>();
  EXPECT_EQ(for_client.to, kNobody);
  EXPECT_EQ(for_client.request, RequestKey(9));
  ASSERT_TRUE(for_client.blocks.ok());
  EXPECT_EQ(for_client.blocks->size(), 1u);
}

TEST_F(NodeStorageTest, VerifiesWhatIsOnDisk) {
  const auto opened = must_open(OpenMode::initialise);
  append_blocks(*opened.node_storage, 3);
  opened.node_storage->upkeep().tick({});
  opened.node_storage->upkeep().verify(RequestKey(4), false);
  auto verified = wait_event<ChainVerified>();
  EXPECT_EQ(verified.request, RequestKey(4));
  ASSERT_TRUE(verified.report.ok());
  EXPECT_TRUE(verified.report->intact());
  EXPECT_EQ(verified.report->height, Height(3));
  EXPECT_EQ(verified.report->hash, chain_.hash());
}

TEST_F(NodeStorageTest, QuarantinedBlocksAreGoneAfterARestart) {
  {
    const auto opened = must_open(OpenMode::initialise);
    append_blocks(*opened.node_storage, 5);
    opened.node_storage->quarantine_from(Height(4));
    opened.node_storage->stop();
  }
  EXPECT_FALSE(std::filesystem::is_empty(folder_ / "node-1" / "quarantine"))
      << "nothing is deleted, only quarantined";
  const auto again = must_open(OpenMode::open);
  EXPECT_EQ(again.recovered.applied.height(), Height(3));
}

TEST_F(NodeStorageTest, LostBlocksOutliveTheQuarantineAndARestartUntilTheyAreDismissed) {
  {
    const auto opened = must_open(OpenMode::initialise);
    append_blocks(*opened.node_storage, 5);  // not written yet
    for (const Height first : {Height(4), Height(2)}) {
      opened.node_storage->keep_as_lost(first);
      EXPECT_EQ(wait_event<LostWritesChanged>().through, Height(5));
      opened.node_storage->quarantine_from(first);
    }
  }
  ASSERT_TRUE(storage::clean_quarantine(disk_, paths().quarantine(), 0));
  const auto again = must_open(OpenMode::open);
  EXPECT_EQ(wait_event<LostWritesChanged>().through, Height(5));
  EXPECT_EQ(lost_heights(), (std::vector<std::uint64_t>{2, 3, 4, 5}));
  again.node_storage->dismiss_lost(RequestKey(8));
  const auto dismissed = wait_event<LostWritesChanged>();
  EXPECT_EQ(dismissed.dismissal, RequestKey(8));
  EXPECT_EQ(dismissed.through, Height(0));
  EXPECT_TRUE(lost_heights().empty());
}

TEST_F(NodeStorageTest, KeepsBlocksThatOnlyTheLogHasIfItShowsThatTheyWereChosen) {
  replace_logged(Limits().window_slots + 3, 2);
  EXPECT_EQ(wait_event<LostWritesChanged>().through, Height(Limits().window_slots + 3));
  EXPECT_EQ(lost_heights().size(), Limits().window_slots + 1);
  EXPECT_EQ(lost_heights().at(0), 3U);
}

TEST_F(NodeStorageTest, AnotherLeaderMayReplaceTheLastWindowOfTheLog) {
  replace_logged(Limits().window_slots + 3, 3);
  EXPECT_TRUE(events_->take_all().empty());
  EXPECT_TRUE(lost_heights().empty());
}

}  // namespace
}  // namespace paxledger::node
