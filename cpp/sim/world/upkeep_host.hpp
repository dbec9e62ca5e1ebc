// Runs the upkeep of a simulated node. Where a real node has threads, this has tasks of the World.
#pragma once

#include <array>
#include <deque>

#include "disk/upkeep/host.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

// One for each start of a node. The work of a job and its completion are two tasks, so that
// anything may happen between them. Pauses within a job take no time.
class World::UpkeepHost final : public upkeep::Host {
 public:
  // Starts the upkeep on the node's disk.
  UpkeepHost(World& world, Node& node);

  // Call it when the node's timer fires. Returns whether it was due.
  bool tick_if_due();
  void receive(NodeId from, const paxos::UpkeepMessage& message);
  void write_snapshot(const engine::StateCopy& copy);
  void verify();
  void ask_to_free(Height first);
  // Checks what the upkeep has done since the last call.
  void check();

  [[nodiscard]] const upkeep::Status& status() const { return status_; }

  [[nodiscard]] Instant now() const override;
  Result<void> pause(upkeep::Lane /*lane*/, Duration /*time*/) override { return {}; }
  void yield() override {}
  [[nodiscard]] bool is_signer_busy() const override { return false; }
  void run(upkeep::Job job) override;
  void send(NodeId to, paxos::UpkeepMessage message) override;
  void tell_replica(engine::Input input) override;
  void want_state() override;
  bool renew_log(Height mark) override;
  [[nodiscard]] Slot awaited_slot() const override;
  [[nodiscard]] std::uint64_t free_bytes() const override;
  void log(storage::Notice notice) override;
  void publish(const upkeep::Status& status) override { status_ = status; }
  void on_corrupt_memory() override;
  void on_disk_failed(const Error& error) override;

 private:
  void later(std::function<void()> work, Duration delay = {});
  void begin_next(std::deque<upkeep::Job>& lane);
  void offer_snapshot();
  void check_pruning(Height first);

  World& world_;
  Node& node_;
  std::array<std::deque<upkeep::Job>, upkeep::kLanes> lanes_;
  std::deque<engine::Input> for_replica_;
  std::optional<engine::StateCopy> waiting_snapshot_;  // for room on the disk
  upkeep::Status status_;
  Instant next_tick_;
  Height asked_first_;
  Instant asked_until_;
  std::uint64_t ticks_ = 0;

  // What check() compares with.
  Height first_block_;
  Height snapshot_;
  Height pruned_;
  bool was_ready_ = false;                 // with all kept messages
  Height marked_;                          // the first block to keep, as the upkeep was told
  std::vector<paxos::Membership> voters_;  // at all ticks; a pruning may have begun under any
};

}  // namespace paxledger::sim
