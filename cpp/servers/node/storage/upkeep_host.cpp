#include "servers/node/storage/upkeep_host.hpp"

#include <filesystem>
#include <thread>

#include "base/invariant.hpp"
#include "base/logging/log.hpp"
#include "base/os/task_thread.hpp"
#include "base/try.hpp"
#include "base/watchdog/watchdog.hpp"
#include "servers/node/clock.hpp"

namespace paxledger::node {

void log_notice(const storage::Notice& notice) {
  switch (notice.level) {
    case storage::Notice::Level::info:
      return logging::info("{}", notice.text);
    case storage::Notice::Level::warning:
      return logging::warn("{}", notice.text);
    case storage::Notice::Level::error:
      return logging::error("{}", notice.text);
  }
}

UpkeepHost::UpkeepHost(upkeep::Stores stores, history::Store history, upkeep::Options options,
                       EventMailbox& events, storage::FatalHandler fatal)
    : root_(stores.directory.paths().root), events_(events), fatal_(std::move(fatal)) {
  upkeep::Host& host = *this;
  upkeep_.emplace(host, stores, std::move(history), std::move(options));
}

void UpkeepHost::start(storage::LogThread& log, storage::BlockThread& blocks) {
  log_ = &log;
  blocks_ = &blocks;
}

void UpkeepHost::stop() {
  is_stopped_ = true;
  for (os::TaskThread& lane : lanes_) lane.stop();
}

void UpkeepHost::in_block_thread(std::function<void()> work) {
  blocks_->call([this, work = std::move(work)](storage::BlockStore& /*blocks*/) {
    if (!is_stopped_) work();
    return Result<void>();
  });
}

void UpkeepHost::push(Event event) {
  const bool taken = events_.push(std::move(event));
  invariant(taken, "the event loop bounds the work that it asks for");
}

// --- for the event loop --------------------------------------------------------------------------

void UpkeepHost::tick(upkeep::Situation situation) {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(situation_, std::move(situation))) return;
  }
  in_block_thread([this] {
    std::unique_lock lock(mutex_);
    upkeep::Situation newest = *std::exchange(situation_, std::nullopt);
    lock.unlock();
    message_blocks_ = {};  // They may be pruned or repaired.
    upkeep_->tick(std::move(newest));
  });
}

void UpkeepHost::submit(std::vector<kv::BlockRecord> records) {
  const std::lock_guard lock(mutex_);
  std::ranges::move(records, std::back_inserter(submitted_));
}

void UpkeepHost::receive(NodeId from, paxos::UpkeepMessage message) {
  constexpr int kWaitingMessagesMax = 64;
  if (waiting_messages_ >= kWaitingMessagesMax) return;
  ++waiting_messages_;
  in_block_thread([this, from, message = std::move(message)] {
    upkeep_->receive(from, message);
    --waiting_messages_;
  });
}

void UpkeepHost::offer_state(const kv::StateMachine& state) {
  in_block_thread([this, copy = history::State{state.tree(), state.revision()}] {
    upkeep_->offer_state(copy);
  });
}

void UpkeepHost::write_snapshot(engine::StateCopy copy) {
  blocks_->sync();  // The sync also trims the log.
  blocks_->write([this, copy = std::move(copy)](storage::BlockStore& /*blocks*/) {
    return is_stopped_ ? Result<void>() : upkeep_->write_snapshot(copy);
  });
}

void UpkeepHost::verify(RequestKey request, bool while_repairing) {
  in_block_thread([this, request, while_repairing] {
    upkeep_->verify([this, request, while_repairing](const Result<storage::VerifyReport>& report) {
      push(ChainVerified{request, while_repairing, report});
    });
  });
}

void UpkeepHost::note_backup(RequestKey request, Timestamp time) {
  in_block_thread([this, request, time] {
    upkeep_->note_backup(time);
    push(BackupNoted{request});
  });
}

upkeep::Status UpkeepHost::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

// --- for the block thread ------------------------------------------------------------------------

Result<void> UpkeepHost::follow(const storage::BlockStore& blocks) {
  // Between two ticks, a fast writer could use up the whole reserve of a small disk.
  constexpr std::uint64_t kUnmeasuredBytesMax = 1 << 20;
  if (blocks.appended_bytes() - measured_at_bytes_ >= kUnmeasuredBytesMax) {
    last_block_bytes_ += blocks.appended_bytes() - measured_at_bytes_;
    measured_at_bytes_ = blocks.appended_bytes();
    static_cast<void>(free_bytes());
  }
  while (upkeep_->history().last() < blocks.height()) {
    std::unique_lock lock(mutex_);
    invariant(!submitted_.empty(), "a record is submitted before its block");
    kv::BlockRecord record = std::move(submitted_.front());
    submitted_.pop_front();
    lock.unlock();
    RETURN_IF_ERROR(upkeep_->add(std::move(record)));
  }
  return {};
}

Result<HistoryPage> UpkeepHost::answer(const HistoryRead& asked) {
  return read_history_page(*upkeep_, message_blocks_, asked);
}

// --- for the upkeep ------------------------------------------------------------------------------

Instant UpkeepHost::now() const {
  return monotonic_now();
}

Result<void> UpkeepHost::pause(upkeep::Lane lane, Duration time) {
  watchdog::note_progress();
  if (time == Duration(0) && !is_stopped_) return {};
  return thread_of(lane).sleep(std::chrono::duration_cast<std::chrono::microseconds>(time));
}

void UpkeepHost::yield() {
  watchdog::note_progress();
  std::this_thread::yield();
}

void UpkeepHost::run(upkeep::Job job) {
  os::TaskThread& thread = thread_of(job.lane);
  thread.post([this, job = std::move(job)] {
    if (!pause(job.lane, job.delay)) return;
    job.work();
    in_block_thread(job.done);
  });
}

// Each message follows a tick or a message that the event loop has passed on.
void UpkeepHost::send(NodeId to, paxos::UpkeepMessage message) {
  push(UpkeepSends{{to, std::move(message)}});
}

void UpkeepHost::tell_replica(engine::Input input) {
  push(UpkeepTells{std::move(input)});
}

void UpkeepHost::want_state() {
  push(StateWanted{});
}

bool UpkeepHost::renew_log(Height mark) {
  if (log_->forgotten() >= mark) return true;
  if (blocks_->is_disk_full()) return false;  // The syncs would pile up.
  blocks_->sync([this, mark](Height /*synced*/) { log_->forget(mark); });
  return false;
}

Slot UpkeepHost::awaited_slot() const {
  return log_->awaited_slot();
}

std::uint64_t UpkeepHost::free_bytes() const {
  std::error_code error;
  const std::uint64_t bytes = std::filesystem::space(root_, error).available;
  return last_free_bytes_ = error ? 0 : bytes;
}

void UpkeepHost::log(storage::Notice notice) {
  log_notice(notice);
}

void UpkeepHost::publish(const upkeep::Status& status) {
  const std::lock_guard lock(mutex_);
  last_block_bytes_ = status.block_bytes;
  status_ = status;
}

void UpkeepHost::on_corrupt_memory() {
  push(MemoryCorrupt{});
}

}  // namespace paxledger::node
