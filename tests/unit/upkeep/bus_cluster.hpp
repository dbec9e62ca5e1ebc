// Three upkeeps on simulated disks, with a ledger that grows. It applies what their leader asks
// for, and gives them the snapshots that they want.
#pragma once

#include <gtest/gtest.h>

#include <array>
#include <deque>

#include "base/try.hpp"
#include "core/kv/runs/message_loader.hpp"
#include "core/kv/topics/commands.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/recovery/recovery.hpp"
#include "disk/upkeep/history_recovery.hpp"
#include "disk/upkeep/upkeep.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::upkeep {

inline constexpr ClusterId kBusCluster{7};
inline constexpr std::uint64_t kBusFileBytes = 4000;

// What all nodes share.
struct BusLedger {
  engine::AppliedState state{kBusCluster};
  std::vector<ledger::Block> blocks;
  std::deque<SharedBytes> wanted_commands;
  bool is_snapshot_wanted = false;
  Instant now;
};

class BusNode final : public Host {
 public:
  BusNode(BusLedger& ledger, std::uint32_t number) : id(number), ledger_(ledger) { start(); }

  // Recovers, and appends the blocks that it lacks.
  void start() {
    stop();
    disk.restart();
    engine::AppliedState state(kBusCluster);
    HistoryRecovery recovery(disk, {"d"}, 12);
    const auto next = [&]() -> const ledger::Block& {
      return ledger_.blocks[state.height().value()];
    };
    const auto load = [&](storage::SnapshotReader& reader) -> Result<storage::ChainHead> {
      ASSIGN_OR_RETURN(frame, reader.frame_at(0));
      while (state.height() < frame.height) (void)state.apply_block(next());
      return storage::ChainHead{state.height(), state.head().hash};
    };
    const auto apply = [&](const ledger::Block& block) {
      recovery.add(block, state.apply_block(block)->record);
      return Result<void>();
    };
    const storage::StorageOptions settings{
        .directory = "d",
        .cluster_name = "bus",
        .cluster = kBusCluster,
        .node = id,
        .fresh_incarnation = Incarnation(9),
        .log = {8192},
        .blocks = {.file_bytes = kBusFileBytes, .history = policy}};
    storage = *storage::recover_storage(disk, settings, apply, {}, {load, {}});
    EXPECT_TRUE(storage->directory.raise_version(disk, kv::kVersionMax));
    options.first_request_id += 1'000'000;
    upkeep.emplace(*this, Stores{disk, storage->directory, blocks(), *storage->snapshots},
                   *recovery.finish(state), options);
    while (state.height() < ledger_.state.height()) {
      const ledger::Block& block = next();
      append(block, state.apply_block(block)->record);
    }
  }

  void stop() {
    jobs.clear();
    outbox.clear();
    upkeep.reset();
    storage.reset();
  }

  void append(const ledger::Block& block, kv::BlockRecord record) {
    EXPECT_TRUE(blocks().append({&block, 1}) && upkeep->add(std::move(record)));
  }

  // Leaves it as a new node is once it has received its newest snapshot.
  void replace_disk() {
    const std::string stem =
        "d/snapshots/" + storage::height_name(storage->snapshots->newest(), "");
    stop();
    EXPECT_TRUE(disk.rename(stem + ".snapshot", stem + ".received"));
    for (const std::string& path : disk.paths()) {
      for (const char* suffix : {".blocks", ".first", ".history", ".base", ".snapshot"}) {
        if (path.ends_with(suffix)) disk.lose(path);
      }
    }
    start();
  }

  // Returns the file with these bytes, and their offset.
  [[nodiscard]] std::pair<std::string, std::size_t> find(std::string_view bytes) const {
    for (const std::string& path : disk.paths()) {
      const std::size_t at = disk.content(path).find(bytes);
      if (path.starts_with("d/blocks/") && at != std::string::npos) return {path, at};
    }
    return {};
  }

  void damage_block(Height height) {
    const auto [path, at] = find(ledger::encode_block(ledger_.blocks[height.value() - 1]));
    disk.flip(path, at + 30, 1);
  }

  // Reads the kept messages of a run list from the node's files.
  std::vector<std::string> kept(std::string_view list) {
    kv::MessageLoader loader([this](Height height) -> Result<SharedBytes> {
      ASSIGN_OR_RETURN(read, blocks().read(height, 0));
      return read.at(0).slice(ledger::kHeaderBytes);
    });
    std::vector<std::string> values;
    const kv::RunList runs(ledger_.state.store().tree(), list);
    for (const kv::Run& each : runs.runs_in(kv::kAllNumbers, UINT64_MAX)) {
      const auto loaded = loader.load(list, each);
      if (!loaded) return {loaded.error().message};
      for (const kv::StoredMessage& message : *loaded) values.emplace_back(message.value);
    }
    return values;
  }

  storage::BlockStore& blocks() { return *storage->blocks; }

  [[nodiscard]] Instant now() const override { return ledger_.now; }
  Result<void> pause(Lane /*lane*/, Duration /*time*/) override { return {}; }
  void yield() override {}
  [[nodiscard]] bool is_signer_busy() const override { return false; }
  void run(Job job) override {
    if (job.lane == Lane::repair) repair_rests += job.delay > Duration(0) ? 1 : 0;
    jobs.push_back(std::move(job));
  }
  void send(NodeId to, paxos::UpkeepMessage message) override {
    outbox.emplace_back(to, std::move(message));
  }
  void tell_replica(engine::Input input) override {
    if (std::holds_alternative<engine::SnapshotWanted>(input)) ledger_.is_snapshot_wanted = true;
    if (const auto* wanted = std::get_if<engine::CleanupWanted>(&input))
      ledger_.wanted_commands.push_back(wanted->command);
  }
  void want_state() override {
    const auto offer = [this, &state = ledger_.state.store()] {
      upkeep->offer_state({state.tree(), state.revision()});
    };
    run({.work = [] {}, .done = offer});
  }
  bool renew_log(Height /*mark*/) override { return true; }
  [[nodiscard]] Slot awaited_slot() const override { return Slot(0); }
  [[nodiscard]] std::uint64_t free_bytes() const override { return free; }
  void log(storage::Notice notice) override { said += notice.text + "\n"; }
  void publish(const Status& published) override { status = published; }
  void on_corrupt_memory() override { ADD_FAILURE(); }
  void on_disk_failed(const Error& error) override { ADD_FAILURE() << error.message; }

  const NodeId id;
  Options options{.message_bytes = 400, .compressed_piece_bytes = 1024};
  storage::HistoryPolicy policy;  // for the next start()
  Situation situation;            // A tick fills in what follows from the cluster.
  std::uint64_t free = 1'000'000;

  sim::SimulatedDisk disk;
  std::optional<storage::RecoveredStorage> storage;
  std::deque<Job> jobs;
  std::deque<std::pair<NodeId, paxos::UpkeepMessage>> outbox;
  Status status;
  std::string said;
  int repair_rests = 0;
  std::optional<Upkeep> upkeep;

 private:
  BusLedger& ledger_;
};

class BusCluster : public BusLedger {
 public:
  BusCluster() {
    log(kv::encode_command({kv::OpenSession{kv::kSessionMillisecondsMax}, SessionId(9)}));
    log(kv::leader_command(kv::RaiseVersion{kv::kVersionMax}).view());
    tick();
  }

  // Each of these three returns the height of its block.
  Height log(std::string_view command) {
    std::string ops;
    append_sized(ops, command);
    const ledger::Proposal proposal{Timestamp(blocks.size() + 1), Round(1), NodeId(1), 0};
    blocks.push_back(chain_.extend(SharedBytes(ops), {command}, proposal, 0, 0));
    const auto applied = state.apply_block(blocks.back());
    EXPECT_EQ(applied->results.at(0).code, ErrorCode::ok);
    for (BusNode& node : nodes) {
      if (node.upkeep) node.append(blocks.back(), applied->record);
    }
    return state.height();
  }
  Height run(const kv::Operation& operation) {
    const Sequence last = std::exchange(sequence_, sequence_.next());
    return log(kv::encode_command({operation, SessionId(1), sequence_, last}));
  }
  Height publish(std::string_view list, const std::vector<std::string>& values) {
    kv::AppendWriter append;
    for (const std::string& value : values) append.add({list, value});
    return run(kv::Append{append.encode()});
  }
  void purge(std::string_view list) {
    const kv::EditTopic::Edit edit{kv::EditTopic::Action::purge, 1, kv::kNumberMax.value()};
    run(kv::EditTopic{{list, edit.encode()}});
  }
  // Writes about so many block files, and then two snapshots.
  void fill(int files) {
    for (int i = 0; i < 4 * files; ++i) run(kv::Put{"filler", std::string(kBusFileBytes / 4, 'f')});
    snapshot();
    snapshot();
  }

  void snapshot() {
    run(kv::Put{"filler", ""});
    const kv::Tree& tree = state.store().tree();
    const engine::StateCopy copy{{{kBusCluster, state.height(), {}, tree.digest()}, {}}, tree};
    for (BusNode& node : nodes) EXPECT_TRUE(!node.upkeep || node.upkeep->write_snapshot(copy));
    settle();
  }

  void limit_history(BusNode& node) {
    node.policy.bytes_max = 2 * kBusFileBytes;
    node.start();
  }

  void tick() {
    now = now + std::chrono::seconds(1);
    for (BusNode& node : nodes) {
      Situation situation = node.situation;
      situation.retention = {state.height()};
      situation.mark = kv::PruneMark::of(state.store().tree());
      situation.pin = state.store().runs().pin().value_or(storage::kHeightMax);
      situation.quorum = 2;
      situation.is_catching_up = false;
      for (const BusNode& peer : nodes) {
        if (peer.id != node.id) situation.peers.push_back({peer.id, peer.upkeep.has_value()});
      }
      if (node.upkeep) node.upkeep->tick(situation);
    }
  }

  // Applies the wanted commands, and lets each node send its messages and do one job. Returns
  // whether anything has happened.
  bool step() {
    for (const SharedBytes& command : std::exchange(wanted_commands, {})) log(command.view());
    now = now + std::chrono::microseconds(1);
    bool has_worked = false;
    for (BusNode& node : nodes) {
      for (const auto& [to, message] : std::exchange(node.outbox, {})) {
        BusNode& receiver = nodes.at(to.value() - 1);
        if (receiver.upkeep) receiver.upkeep->receive(node.id, message);
        has_worked = true;
      }
      if (node.jobs.empty()) continue;
      const Job job = std::move(node.jobs.front());
      node.jobs.pop_front();
      job.work();
      job.done();
      node.upkeep->check_invariants();
      has_worked = true;
    }
    return has_worked;
  }

  void settle() {
    for (int steps = 0; step(); ++steps) ASSERT_LT(steps, 20'000) << "the upkeep never rests";
  }

  void pass(int seconds) {
    for (; seconds > 0; --seconds) {
      tick();
      settle();
      if (std::exchange(is_snapshot_wanted, false) && grants_snapshots) snapshot();
    }
  }

  // Returns the texts of the problems that the node finds.
  std::vector<std::string> verify(BusNode& node) {
    const auto texts = std::make_shared<std::vector<std::string>>(1, "no answer");
    node.upkeep->verify([texts](const Result<storage::VerifyReport>& report) {
      if (!report) return;
      texts->clear();
      for (const storage::Problem& problem : report->problems) texts->push_back(problem.text);
    });
    pass(5);
    return *texts;
  }

  bool grants_snapshots = true;
  std::array<BusNode, 3> nodes{BusNode(*this, 1), BusNode(*this, 2), BusNode(*this, 3)};

 private:
  ledger::Chain chain_{kBusCluster};
  Sequence sequence_;
};

}  // namespace paxledger::upkeep
