// Three upkeeps with the same ledger on simulated disks, and without replicas.
#pragma once

#include <gtest/gtest.h>

#include <array>
#include <deque>

#include "base/try.hpp"
#include "disk/history/differ.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/recovery/recovery.hpp"
#include "disk/upkeep/history_recovery.hpp"
#include "disk/upkeep/peers/messages.hpp"
#include "disk/upkeep/upkeep.hpp"
#include "sim/disk/simulated_disk.hpp"
#include "unit/history/random_ledger.hpp"

namespace paxledger::upkeep {

// What all nodes share.
struct Surroundings {
  static constexpr Height kHeight{60};

  Surroundings() {
    while (ledger.state.height() < kHeight) (void)ledger.grow();
  }

  RandomLedger ledger{3};
  Instant now;
  kv::PruneMark mark;
};

class SmallNode final : public Host {
 public:
  SmallNode(Surroundings& around, std::uint32_t number) : id(number), around_(around) { start(); }

  // Recovers, and appends the blocks that it lacks. The last two get snapshots.
  void start() {
    stop();
    disk->restart();
    engine::AppliedState state(RandomLedger::kCluster);
    HistoryRecovery recovery(*disk, {"d"}, 12);
    const auto load = [&](storage::SnapshotReader& reader) -> Result<storage::ChainHead> {
      ASSIGN_OR_RETURN(frame, reader.frame_at(0));
      while (state.height() < frame.height) (void)state.apply_block(block_after(state));
      return storage::ChainHead{state.height(), state.head().hash};
    };
    const auto apply = [&](const ledger::Block& block) {
      recovery.add(block, state.apply_block(block)->record);
      return Result<void>();
    };
    const storage::StorageOptions settings{.directory = "d",
                                           .cluster_name = "small",
                                           .cluster = RandomLedger::kCluster,
                                           .node = id,
                                           .fresh_incarnation = Incarnation(9),
                                           .log = {8192},
                                           .blocks = {.file_bytes = 5000, .history = policy}};
    storage = *storage::recover_storage(*disk, settings, apply, {}, {load, {}});
    history::Store history = *recovery.finish(state);
    while (state.height() < Surroundings::kHeight) {
      const ledger::Block& block = block_after(state);
      EXPECT_TRUE(blocks().append({&block, 1}) && history.add(state.apply_block(block)->record));
      if (state.height().next() < Surroundings::kHeight) continue;
      EXPECT_TRUE(blocks().sync() && history.save());
      write_snapshot(state.height());
    }
    options.first_request_id += 1'000'000;
    upkeep.emplace(*this, Stores{*disk, storage->directory, blocks(), *storage->snapshots},
                   std::move(history), options);
  }

  void stop() {
    jobs.clear();
    outbox.clear();
    upkeep.reset();
    storage.reset();
    has_failed = false;
  }

  // Leaves it as a new node is once it has received a snapshot.
  void replace_disk() {
    receive_snapshot_without({".blocks", ".first", ".history", ".base", ".snapshot", ".pruned"});
  }

  void receive_snapshot_without(std::initializer_list<const char*> lost_suffixes) {
    const Height height(Surroundings::kHeight.value() - 1);
    const std::string stem = "d/snapshots/" + storage::height_name(height, "");
    stop();
    EXPECT_TRUE(disk->rename(stem + ".snapshot", stem + ".received"));
    for (const char* suffix : lost_suffixes) {
      for (const std::string& path : files(suffix)) disk->lose(path);
    }
    start();
  }

  [[nodiscard]] std::vector<std::string> files(std::string_view suffix) const {
    std::vector<std::string> paths = disk->paths();
    std::erase_if(paths, [suffix](const std::string& path) {
      return !path.ends_with(suffix) || path.starts_with("d/quarantine");
    });
    return paths;
  }

  void damage_block(std::uint64_t height) const {
    const std::string block = ledger::encode_block(around_.ledger.blocks[height - 1]);
    for (const std::string& path : files(".blocks")) {
      const std::size_t at = disk->content(path).find(block);
      if (at != std::string::npos) disk->flip(path, at + 30, 1);
    }
  }

  // Returns a digest of the differences, and of all changes, since the block before `first`.
  Result<std::string> past(Height first) {
    const Revision since(around_.ledger.revisions[first.value() - 1]);
    const Revision newest = around_.ledger.state.store().revision();
    std::string digests;
    used_unconfirmed = false;
    for (const bool every_change : {false, true}) {
      kv::DiffQuery query{.since = {since, {}}, .signs = true};
      query.every_change = every_change;
      history::Differ differ(query, newest);
      std::optional<kv::DiffPage> page;
      const auto advance = [&](history::Reader& reader) -> Result<void> {
        ASSIGN_OR_RETURN(next, differ.advance(reader));
        page = next;
        used_unconfirmed = used_unconfirmed || reader.has_used_unconfirmed();
        return {};
      };
      while (!page) RETURN_IF_ERROR(upkeep->read_history(newest, advance));
      digests += to_hex(page->body.view());
    }
    return digests;
  }

  storage::BlockStore& blocks() { return *storage->blocks; }
  [[nodiscard]] bool runs() const { return upkeep && !has_failed; }

  [[nodiscard]] Instant now() const override { return around_.now; }
  Result<void> pause(Lane /*lane*/, Duration time) override {
    paused += time;
    return {};
  }
  void yield() override {}
  [[nodiscard]] bool is_signer_busy() const override { return false; }
  void run(Job job) override { jobs.push_back(std::move(job)); }
  void send(NodeId to, paxos::UpkeepMessage message) override {
    Message content = decode_message(message.bytes.view());
    if (forge) forge(content);
    message.bytes = encode_message(content);
    outbox.emplace_back(to, std::move(message));
  }
  void tell_replica(engine::Input input) override {
    if (const auto* found = std::get_if<engine::OwnBlocksFound>(&input)) fed_from = found->first;
  }
  void want_state() override {
    const kv::StateMachine& state = around_.ledger.state.store();
    run({.work = [] {},
         .done =
             [this, &state] {
               upkeep->offer_state({state.tree(), state.revision()});
             }});
  }
  bool renew_log(Height /*mark*/) override { return true; }
  [[nodiscard]] Slot awaited_slot() const override { return Slot(0); }
  [[nodiscard]] std::uint64_t free_bytes() const override { return free; }
  void log(storage::Notice notice) override { said += notice.text + "\n"; }
  void publish(const Status& published) override { status = published; }
  void on_corrupt_memory() override { ADD_FAILURE(); }
  void on_disk_failed(const Error& /*error*/) override { has_failed = true; }

  const NodeId id;
  Options options{.message_bytes = 48};
  storage::HistoryPolicy policy;  // for the next start()
  Height prunable_through = Surroundings::kHeight;
  std::uint64_t free = 1'000'000;
  bool is_catching_up = false;
  bool is_disk_full = false;
  bool knows_mark = true;
  std::function<void(Message&)> forge;  // changes what the node sends

  std::unique_ptr<sim::SimulatedDisk> disk = std::make_unique<sim::SimulatedDisk>();
  std::optional<storage::RecoveredStorage> storage;
  std::deque<Job> jobs;
  std::deque<std::pair<NodeId, paxos::UpkeepMessage>> outbox;
  Status status;
  std::string said;
  Height fed_from;  // the first of the detached blocks that the replica got last
  Duration paused{0};
  bool has_failed = false;
  bool used_unconfirmed = false;  // in the last past()
  std::optional<Upkeep> upkeep;

 private:
  [[nodiscard]] const ledger::Block& block_after(const engine::AppliedState& state) const {
    return around_.ledger.blocks[state.height().value()];
  }

  void write_snapshot(Height height) {
    std::optional<std::string> piece = "state";
    EXPECT_TRUE(storage->snapshots->write(height, [&] { return std::exchange(piece, {}); }));
  }

  Surroundings& around_;
};

class SmallCluster : public Surroundings {
 public:
  // The blocks below `first_block` are pruned.
  explicit SmallCluster(std::uint64_t first_block = 1) : first(first_block) {
    pass(1);
    prune(first_block);
  }

  void prune(std::uint64_t first_block) {
    first = Height(first_block);
    for (SmallNode& node : nodes) {
      if (!node.runs()) continue;
      if (const auto past = node.past(first)) expected = *past;
    }
    if (first_block > 1) mark = {first, first};
    pass(4);
  }

  void tick() {
    now = now + std::chrono::seconds(1);
    const auto wall = static_cast<std::uint64_t>(now.since_origin().count() / 1000);
    for (SmallNode& node : nodes) {
      Situation situation{.wall = Timestamp(wall),
                          .retention = {node.prunable_through},
                          .mark = node.knows_mark ? mark : kv::PruneMark(),
                          .quorum = 2,
                          .is_catching_up = node.is_catching_up,
                          .is_disk_full = node.is_disk_full};
      for (const SmallNode& peer : nodes) {
        if (peer.id != node.id) situation.peers.push_back({peer.id, peer.runs()});
      }
      if (node.runs()) node.upkeep->tick(situation);
    }
  }

  // Lets each node send its messages and do one job. Returns whether anything has happened.
  bool step() {
    bool has_worked = false;
    for (SmallNode& node : nodes) {
      for (const auto& [to, message] : std::exchange(node.outbox, {})) {
        SmallNode& receiver = nodes.at(to.value() - 1);
        if (receiver.runs()) receiver.upkeep->receive(node.id, message);
        has_worked = true;
      }
      if (!node.runs() || node.jobs.empty()) continue;
      const Job job = std::move(node.jobs.front());
      node.jobs.pop_front();
      job.work();
      job.done();
      if (node.runs()) node.upkeep->check_invariants();
      has_worked = true;
    }
    return has_worked;
  }

  void pass(int seconds) {
    for (; seconds > 0; --seconds) {
      tick();
      for (int steps = 0; step(); ++steps) ASSERT_LT(steps, 20'000) << "the upkeep never rests";
    }
  }

  // Returns the number of problems that all nodes have found.
  std::size_t verify() {
    const auto problems = std::make_shared<std::size_t>(0);
    for (SmallNode& node : nodes) {
      if (!node.runs()) continue;
      node.upkeep->verify([problems](const Result<storage::VerifyReport>& report) {
        *problems += report ? report->problems.size() : 1;
      });
    }
    pass(4);
    return *problems;
  }

  void expect_whole() {
    EXPECT_EQ(verify(), 0U);
    for (SmallNode& node : nodes) {
      SCOPED_TRACE("node " + std::to_string(node.id.value()) + " said:\n" + node.said);
      EXPECT_TRUE(node.status.holes.empty());
      EXPECT_EQ(node.status.copies, 3U);
      EXPECT_EQ(node.blocks().first(), first);
      const auto past = node.past(first);
      EXPECT_EQ(past ? *past : past.error().message, expected);
      EXPECT_FALSE(node.used_unconfirmed);
      EXPECT_TRUE(storage::verify_directory(*node.disk->copy(), "d", {})->intact());
    }
  }

  Height first;
  std::string expected;  // of SmallNode::past()
  std::array<SmallNode, 3> nodes{SmallNode(*this, 1), SmallNode(*this, 2), SmallNode(*this, 3)};
};

}  // namespace paxledger::upkeep
