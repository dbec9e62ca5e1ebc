// Runs the upkeep (disk/upkeep/upkeep.hpp) in a node: the Upkeep itself in the block thread, and
// each lane of jobs in a thread of its own.
#pragma once

#include <array>
#include <atomic>
#include <deque>
#include <mutex>

#include "base/os/task_thread.hpp"
#include "disk/storage/blocks/block_thread.hpp"
#include "disk/storage/log/log_thread.hpp"
#include "disk/upkeep/upkeep.hpp"
#include "servers/node/events.hpp"
#include "servers/node/service/history_page.hpp"

namespace paxledger::node {

// No function for the event loop waits for the disk. Results arrive in the mailbox.
class UpkeepHost final : private upkeep::Host {
 public:
  UpkeepHost(upkeep::Stores stores, history::Store history, upkeep::Options options,
             EventMailbox& events, storage::FatalHandler fatal);

  // Call stop(), and then stop both threads, before destroying this.
  void start(storage::LogThread& log, storage::BlockThread& blocks);
  // Abandons all jobs.
  void stop();

  // --- for the event loop
  // If the block thread is slow, it gets only the newest situation.
  void tick(upkeep::Situation situation);
  // Call it before the blocks of these records are appended.
  void submit(std::vector<kv::BlockRecord> records);
  // Drops the message if many wait; the peer asks again.
  void receive(NodeId from, paxos::UpkeepMessage message);
  // Answers StateWanted. Precondition: the blocks of the state were appended.
  void offer_state(const kv::StateMachine& state);
  void write_snapshot(engine::StateCopy copy);
  // Answers by ChainVerified, with both arguments.
  void verify(RequestKey request, bool while_repairing);
  // Answers by BackupNoted.
  void note_backup(RequestKey request, Timestamp time);
  void set_signer_busy(bool is_busy) { is_signer_busy_ = is_busy; }
  [[nodiscard]] upkeep::Status status() const;
  // The free space of the disk, as measured at each tick and after each MiB of blocks.
  [[nodiscard]] std::uint64_t last_free_bytes() const { return last_free_bytes_; }
  // The size of the block files at the same time.
  [[nodiscard]] std::uint64_t last_block_bytes() const { return last_block_bytes_; }

  // --- for the block thread
  // Call it after blocks were appended. Errors: io.
  Result<void> follow(const storage::BlockStore& blocks);
  [[nodiscard]] upkeep::Upkeep& upkeep() { return *upkeep_; }
  // Errors: those of Upkeep::read_history().
  Result<HistoryPage> answer(const HistoryRead& asked);

 private:
  [[nodiscard]] Instant now() const override;
  Result<void> pause(upkeep::Lane lane, Duration time) override;
  void yield() override;
  [[nodiscard]] bool is_signer_busy() const override { return is_signer_busy_; }
  void run(upkeep::Job job) override;
  void send(NodeId to, paxos::UpkeepMessage message) override;
  void tell_replica(engine::Input input) override;
  void want_state() override;
  bool renew_log(Height mark) override;
  [[nodiscard]] Slot awaited_slot() const override;
  [[nodiscard]] std::uint64_t free_bytes() const override;
  void log(storage::Notice notice) override;
  void publish(const upkeep::Status& status) override;
  void on_corrupt_memory() override;
  void on_disk_failed(const Error& error) override { fatal_(error); }

  void in_block_thread(std::function<void()> work);
  void push(Event event);
  os::TaskThread& thread_of(upkeep::Lane lane) { return lanes_[static_cast<std::size_t>(lane)]; }

  const std::string root_;
  EventMailbox& events_;
  storage::FatalHandler fatal_;
  storage::LogThread* log_ = nullptr;
  storage::BlockThread* blocks_ = nullptr;

  mutable std::mutex mutex_;  // for the next three
  std::deque<kv::BlockRecord> submitted_;
  std::optional<upkeep::Situation> situation_;
  upkeep::Status status_;

  MessageBlocks message_blocks_;
  std::uint64_t measured_at_bytes_ = 0;  // BlockStore::appended_bytes() when follow() last measured
  mutable std::atomic<std::uint64_t> last_free_bytes_ = 0;
  std::atomic<std::uint64_t> last_block_bytes_ = 0;
  std::atomic<int> waiting_messages_ = 0;
  std::atomic<bool> is_signer_busy_ = false;
  std::atomic<bool> is_stopped_ = false;

  std::optional<upkeep::Upkeep> upkeep_;
  // Niceness 10 is a tenth of a busy processor. With less, the history could grow faster than it
  // is pruned. A client may wait for the lane of the scrub.
  std::array<os::TaskThread, upkeep::kLanes> lanes_{
      os::TaskThread(os::background_work("snapshots", 10)),
      os::TaskThread(os::background_work("history", 10)),
      os::TaskThread(os::background_work("compressor", 19)),
      os::TaskThread(os::background_work("scrub", 5)),
      os::TaskThread(os::background_work("messages", 10))};
};

// Writes the notice to the node's log.
void log_notice(const storage::Notice& notice);

}  // namespace paxledger::node
