#include "servers/node/storage/node_storage.hpp"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <future>
#include <thread>
#include <utility>

#include "base/invariant.hpp"
#include "base/logging/log.hpp"
#include "base/try.hpp"
#include "base/watchdog/watchdog.hpp"
#include "core/engine/checkpoints/snapshot.hpp"
#include "core/engine/state/replay.hpp"
#include "disk/storage/disk/fatal.hpp"
#include "disk/storage/recovery/lost_blocks.hpp"
#include "disk/storage/recovery/quarantine.hpp"
#include "disk/storage/recovery/recovery.hpp"
#include "disk/storage/sightings_file.hpp"
#include "disk/upkeep/history_recovery.hpp"
#include "servers/node/clients/backup_messages.hpp"
#include "servers/node/clock.hpp"
#include "servers/node/exit_codes.hpp"
#include "servers/node/resources.hpp"
#include "servers/node/storage/reserve_watch.hpp"

namespace paxledger::node {
namespace {

using std::chrono::seconds;

// Above this, the replica stops producing blocks.
constexpr std::size_t kQueuedBlockBytesMax = std::size_t{64} << 20;

constexpr std::size_t kLostPieceBytes = std::size_t{1} << 20;

constexpr auto kInThreadIfPossible = std::launch::async | std::launch::deferred;

// Logs a line per second.
class ProgressLine {
 public:
  explicit ProgressLine(Instant now) : next_(now + seconds(1)) {}

  void operator()(std::uint64_t done, std::uint64_t total) {
    const Instant now = monotonic_now();
    if (now < next_) return;
    next_ = now + seconds(1);
    logging::info("reading and verifying blocks: {} of {} MiB ({} %)", done >> 20, total >> 20,
                  total == 0 ? 100 : done * 100 / total);
  }

 private:
  Instant next_;
};

storage::StorageOptions storage_options(const config::Configuration& configuration, NodeId self,
                                        storage::OpenMode mode) {
  storage::StorageOptions options;
  options.directory = configuration.node_directory(self).string();
  options.cluster_name = configuration.cluster;
  options.cluster = configuration.cluster_id;
  options.node = self;
  options.nodes = configuration.node_ids();
  options.mode = mode;
  options.fresh_incarnation = Incarnation(random_number());
  options.log.segment_bytes =
      configuration.service.log_segment_bytes / storage::kSectorBytes * storage::kSectorBytes;
  options.log.secret = random_number();
  options.blocks.file_bytes = configuration.service.block_file_bytes;
  options.blocks.has_peers = configuration.nodes.size() > 1;
  options.blocks.history = {configuration.history.age_max, configuration.history.bytes_max};
  return options;
}

storage::SnapshotConsumer snapshot_consumer(ClusterId cluster, engine::AppliedState& state) {
  const auto load = [cluster,
                     &state](storage::SnapshotReader& reader) -> Result<storage::ChainHead> {
    // This thread allocates all entries, because malloc reuses memory only within one thread's
    // heap.
    const std::size_t cores = std::max(std::thread::hardware_concurrency(), 1U);
    std::deque<std::future<Digest>> hashing;
    engine::SnapshotDecoder decoder(cluster, [&hashing, cores](const kv::Tree& part) {
      for (; hashing.size() >= cores; hashing.pop_front()) hashing.front().get();
      hashing.push_back(std::async(kInThreadIfPossible, [part] { return part.digest(); }));
    });
    const auto read =
        reader.read_all([&decoder](const SharedBytes& piece) { return decoder.add(piece.view()); });
    for (; !hashing.empty(); hashing.pop_front()) hashing.front().get();
    if (!read) return read.error();
    ASSIGN_OR_RETURN(loaded, decoder.finish());
    state = std::move(loaded);
    logging::info("loaded the snapshot of height {}", state.height().value());
    return storage::ChainHead{state.height(), state.head().hash};
  };
  return {load, [cluster, &state] { state = engine::AppliedState(cluster); }};
}

upkeep::Options upkeep_options(const config::Configuration& configuration, NodeId self,
                               const upkeep::Status::Counters& counters,
                               storage::Disk* archive_disk) {
  const Resources resources = read_resources(configuration.node_directory(self));
  const ReserveWatch reserve(configuration, resources.disk_bytes);
  return {.archive = {configuration.archive_directory(self).string(), archive_disk},
          .scrub_interval = configuration.history.scrub_interval,
          .reserve_bytes = 2 * configuration.service.log_segment_bytes,
          .copy_reserve_bytes = reserve.limit().reserve_bytes,
          .checkpoint_bytes = configuration.limits.checkpoint_bytes,
          .first_request_id = random_number() >> 1,
          .counters = counters};
}

// Outside the main thread, glibc extends a heap by one system call for each page. A large
// allocation extends it at once, for the entries of the next block, and touches no memory.
void extend_heap_after(const ledger::Block& block) {
  constexpr std::size_t kBlockBytesMin = std::size_t{16} << 10;
  if (block.ops.size() < kBlockBytesMin) return;
  void* volatile room = ::operator new(2 * block.ops.size(), std::nothrow);
  ::operator delete(room);
}

// This thread reads and verifies blocks while another one applies them.
Result<storage::RecoveredStorage> recover(storage::Disk& disk,
                                          const storage::StorageOptions& options,
                                          engine::AppliedState& state, const Limits& limits,
                                          upkeep::HistoryRecovery& history) {
  std::future<void> applying;
  engine::Replay replay(
      state,
      [&applying](const std::function<void()>& task) {
        if (applying.valid()) applying.get();
        applying = std::async(kInThreadIfPossible, task);
      },
      limits,
      [&history](const ledger::Block& block, kv::BlockRecord record) {
        history.add(block, std::move(record));
        extend_heap_after(block);
      });
  const auto add = [&replay](const ledger::Block& block) -> Result<void> {
    replay.add(block);
    return {};
  };
  auto found = storage::recover_storage(disk, options, add, ProgressLine(monotonic_now()),
                                        snapshot_consumer(options.cluster, state));
  replay.flush();
  applying.get();
  return found;
}

StartFailure start_failure(const Error& error) {
  const bool disk = error.code == ErrorCode::io || error.code == ErrorCode::disk_full;
  return {disk ? kExitDiskFailed : kExitDirectory, error.message};
}

// Does what storage::end_the_process does, but through the logger.
void end_the_node(const Error& error) {
  logging::critical("{}", error.message);
  logging::critical("{}", storage::kDiskFailedAdvice);
  logging::flush();
  ::_exit(kExitDiskFailed);
}

// Runs in the block thread. It needs no room on the disk, and no index of the history.
kv::PlacesAnswer answer_backup(upkeep::Upkeep& upkeep, const storage::BlockThread& thread,
                               const kv::PlacesQuery& query) {
  upkeep.hold_pin();
  return answer_places(query, [&](Height first, std::size_t bytes_max) {
    auto blocks = upkeep.read_blocks(first, bytes_max);
    if (blocks && blocks->empty()) blocks = thread.waiting_blocks(first, bytes_max);
    return blocks;
  });
}

}  // namespace

std::optional<StartFailure> NodeStorage::find_other_process(
    storage::Disk& disk, const config::Configuration& configuration, NodeId self) {
  const storage::DirectoryPaths paths{configuration.node_directory(self).string()};
  const auto exists = disk.exists(paths.lock());
  if (!exists.ok() || !*exists) return std::nullopt;
  const auto locked = disk.lock(paths.lock());
  if (locked.ok() || locked.error().code != ErrorCode::configuration) return std::nullopt;
  return StartFailure{kExitDirectory, locked.error().message};
}

bool NodeStorage::is_empty(storage::Disk& disk, const config::Configuration& configuration,
                           NodeId self) {
  const storage::DirectoryPaths paths{configuration.node_directory(self).string()};
  const auto there = disk.exists(paths.identity());
  return there.ok() && !*there;
}

std::variant<NodeStorage::Opened, StartFailure> NodeStorage::open(
    storage::Disk& disk, const config::Configuration& configuration, NodeId self,
    storage::OpenMode mode, const net::Wakeup& log_durable_event, EventMailbox& events,
    const upkeep::Status::Counters& counters, std::function<bool()> outlives_failure,
    storage::Disk* archive_disk) {
  const auto options = storage_options(configuration, self, mode);
  engine::Recovered recovered(configuration.cluster_id);
  const Instant began = monotonic_now();
  upkeep::HistoryRecovery history(disk, {options.directory});
  auto found = recover(disk, options, recovered.applied, configuration.limits, history);
  if (!found.ok()) return start_failure(found.error());
  auto index = history.finish(recovered.applied);
  if (!index) return start_failure(index.error());
  recovered.snapshot = found->snapshots->newest();
  recovered.has_first_block = found->blocks->first() == Height(1);
  logging::info(
      "restored height {} in {} ms", recovered.applied.height().value(),
      std::chrono::duration_cast<std::chrono::milliseconds>(monotonic_now() - began).count());

  // Return the buffers of many megabytes that recovery needed.
  ::malloc_trim(0);
  recovered.durable = std::move(found->durable);
  recovered.log_complete_above = found->log_complete_above;
  recovered.damage = std::move(found->damage);
  recovered.repair_through = found->repair_through;
  recovered.directory_version = found->directory.identity().version;
  recovered.log_position = found->log->next_sequence();
  recovered.sightings = storage::read_sightings(disk, found->directory.paths());
  std::unique_ptr<NodeStorage> opened(new NodeStorage(disk, std::move(found->directory),
                                                      log_durable_event,
                                                      events));  // NOLINT: private constructor
  opened->outlives_failure_ = std::move(outlives_failure);
  opened->logged_ =
      LoggedBlocks(recovered.applied.head(), recovered.durable,
                   std::max(configuration.limits.window_slots, Limits().window_slots));
  opened->queued_block_bytes_max_ =
      std::min(kQueuedBlockBytesMax, configuration.limits.undurable_bytes_max());
  if (auto listed = opened->announce_lost(); !listed) return start_failure(listed.error());
  opened->start(*found, std::move(*index),
                upkeep_options(configuration, self, counters, archive_disk));
  return Opened{std::move(opened), std::move(recovered), std::move(found->notices)};
}

NodeStorage::NodeStorage(storage::Disk& disk, storage::DataDirectory directory,
                         const net::Wakeup& log_durable_event, EventMailbox& events)
    : disk_(disk),
      directory_(std::move(directory)),
      log_durable_event_(log_durable_event),
      events_(events) {}

NodeStorage::~NodeStorage() {
  stop();
}

void NodeStorage::start(storage::RecoveredStorage& found, history::Store history,
                        upkeep::Options options) {
  const auto fatal = [this](const Error& error) {
    has_failed_ = true;
    if (!outlives_failure_ || !outlives_failure_()) end_the_node(error);
  };
  snapshots_ = std::move(found.snapshots);
  upkeep_ =
      std::make_unique<UpkeepHost>(upkeep::Stores{disk_, directory_, *found.blocks, *snapshots_},
                                   std::move(history), std::move(options), events_, fatal);
  const auto durable = [this](Ticket ticket) {
    durable_.store(ticket.value());
    log_durable_event_.wake();
  };
  log_ = std::make_unique<storage::LogThread>(disk_, std::move(found.log),
                                              storage::LogThreadOptions{}, durable, fatal);
  log_->reuse_files();
  blocks_ = std::make_unique<storage::BlockThread>(
      disk_, std::move(found.blocks),
      storage::BlockThreadOptions{.appended = std::bind_front(&UpkeepHost::follow, upkeep_.get())},
      [this](Height synced) { log_->trim(synced); }, fatal);
  upkeep_->start(*log_, *blocks_);
}

void NodeStorage::submit(Ticket ticket, std::vector<paxos::DurableRecord> records) {
  log_->submit(ticket, std::move(records));
}

void NodeStorage::raise_directory(Version version) {
  blocks_->write([this, version](storage::BlockStore& /*store*/) -> Result<void> {
    RETURN_IF_ERROR(directory_.raise_version(disk_, version));
    const bool taken = events_.push(engine::DirectoryRaised{version});
    invariant(taken, "a replica asks for each version once");
    return {};
  });
}

// At most one task waits, however slow the disk is.
void NodeStorage::store_peer_log_positions(std::map<NodeId, paxos::PeerLogPosition> positions) {
  {
    const std::lock_guard lock(peer_log_positions_mutex_);
    if (std::exchange(peer_log_positions_, std::move(positions))) return;
  }
  blocks_->call([this](storage::BlockStore& /*store*/) -> Result<void> {
    std::unique_lock lock(peer_log_positions_mutex_);
    const auto newest = *std::exchange(peer_log_positions_, std::nullopt);
    lock.unlock();
    (void)storage::write_sightings(disk_, directory_.paths(), newest);
    return {};
  });
}

void NodeStorage::append(std::vector<ledger::Block> blocks, std::vector<kv::BlockRecord> records) {
  if (has_failed_) {
    for (const ledger::Block& block : blocks) {
      bytes_since_failure_ += ledger::kHeaderBytes + block.ops.size();
    }
  }
  upkeep_->submit(std::move(records));
  keep_as_lost(logged_.replaced_by(blocks));
  blocks_->append(std::move(blocks));
}

engine::DiskChanged NodeStorage::disk_state() const {
  return {.backlogged = blocks_->queued_bytes() + bytes_since_failure_ > queued_block_bytes_max_,
          .full = log_->is_disk_full() || blocks_->is_disk_full()};
}

void NodeStorage::sync_blocks(bool has_all_blocks) {
  blocks_->sync([this, has_all_blocks](Height through) {
    // If cleaning fails, the next repair tries again.
    if (has_all_blocks) (void)storage::clean_quarantine(disk_, directory_.paths().quarantine());
    const bool taken = events_.push(BlocksDurable{through});
    invariant(taken, "a replica asks for few syncs in its life");
  });
}

void NodeStorage::read_for_peer(const engine::LoadBlocks& wanted) {
  blocks_->load(wanted.first, wanted.bytes_max,
                [this, to = wanted.to, first = wanted.first](auto blocks) {
                  const bool taken = events_.push(BlocksRead{to, {}, first, std::move(blocks)});
                  invariant(taken, "the event loop bounds the reads that it asks for");
                });
}

void NodeStorage::read_for_client(ClientBlockRead read) {
  const std::size_t bytes_max = read.bytes_max;
  const auto answer = [this, read = std::move(read)]() -> Event {
    if (read.history) {
      if (const auto* const places = std::get_if<kv::PlacesQuery>(&read.history->query))
        return HistoryAnswered{read,
                               HistoryPage(answer_backup(upkeep_->upkeep(), *blocks_, *places))};
      HistoryAnswered answered{read, upkeep_->answer(*read.history)};
      // Free the query's copy of the state here: it may take too long for the event loop.
      if (!answered.is_unfinished()) answered.read.history->query = {};
      return answered;
    }
    const Height from = read.first == Height(0) ? upkeep_->upkeep().first_block() : read.first;
    BlocksRead event{kNobody, read.request, from,
                     upkeep_->upkeep().read_blocks(from, read.bytes_max)};
    if (event.blocks && read.with_outcomes) {
      auto outcomes = upkeep_->upkeep().read_outcomes(from, event.blocks->size());
      if (!outcomes) return BlocksRead{kNobody, read.request, from, outcomes.error()};
      event.outcomes = std::move(*outcomes);
    }
    return event;
  };
  const auto deliver = [this](Event event) {
    const bool taken = events_.push(std::move(event));
    invariant(taken, "the event loop bounds the reads that it asks for");
  };
  blocks_->call([this, answer, deliver, bytes_max](storage::BlockStore& /*store*/) -> Result<void> {
    Event event = answer();
    const auto* const page = std::get_if<BlocksRead>(&event);
    if (page == nullptr || !page->blocks || !page->blocks->empty() || !blocks_->is_disk_full()) {
      deliver(std::move(event));
      return {};
    }
    // A backup needs the blocks that wait for room. The history does not have their outcomes yet.
    blocks_->load(page->first, bytes_max, [deliver, waiting = *page](auto blocks) mutable {
      if (blocks && waiting.outcomes) waiting.outcomes->resize(blocks->size());
      waiting.blocks = std::move(blocks);
      deliver(std::move(waiting));
    });
    return {};
  });
}

void NodeStorage::read_snapshot(const engine::LoadSnapshot& wanted) {
  blocks_->call([this, wanted](storage::BlockStore& /*store*/) -> Result<void> {
    const Height before = snapshots_->newest();
    SnapshotRead event{wanted.to, snapshots_->read(wanted.height, wanted.offset)};
    if (snapshots_->newest() < before) event.changed = {snapshots_->newest()};
    const bool taken = events_.push(std::move(event));
    invariant(taken, "the event loop bounds the reads that it asks for");
    return {};
  });
}

void NodeStorage::store_snapshot_piece(const paxos::SnapshotPiece& piece) {
  if (is_receiving_.exchange(true)) return;
  blocks_->call([this, piece](storage::BlockStore& /*store*/) -> Result<void> {
    auto received = snapshots_->receive({piece.height, piece.offset, piece.bytes});
    is_receiving_ = false;
    const bool taken = events_.push(SnapshotReceived{piece.height, std::move(received)});
    invariant(taken, "one piece is stored at a time");
    return {};
  });
}

void NodeStorage::quarantine_snapshots_from(Height first) {
  upkeep_->stop();
  blocks_->call([this, first](storage::BlockStore& /*store*/) -> Result<void> {
    const auto moved = snapshots_->quarantine_from(first);
    // Even a full disk is fatal here, because the next start would use the snapshot.
    return moved ? moved : Error{ErrorCode::io, moved.error().message};
  });
}

void NodeStorage::keep_as_lost(Height first) {
  keep_as_lost(logged_.take());
  const auto done = std::make_shared<std::promise<void>>();
  auto finished = done->get_future();
  blocks_->write([this, first, done](storage::BlockStore& store) -> Result<void> {
    const auto read = [&](Height height) { return store.read(height, kLostPieceBytes); };
    RETURN_IF_ERROR(storage::keep_lost_blocks(disk_, directory_.paths(), identity().cluster,
                                              std::max(first, store.first()), store.height(),
                                              read));
    RETURN_IF_ERROR(announce_lost());
    done->set_value();
    return {};
  });
  const watchdog::Idle idle;
  finished.wait();
}

void NodeStorage::keep_as_lost(std::vector<ledger::Block> blocks) {
  if (blocks.empty()) return;
  blocks_->write(
      [this, blocks = std::move(blocks)](storage::BlockStore& /*store*/) -> Result<void> {
        const Height first = blocks.front().header.height;
        const auto read = [&](Height height) -> Result<std::vector<SharedBytes>> {
          const std::size_t index = height.value() - first.value();
          if (index >= blocks.size()) return std::vector<SharedBytes>();
          return std::vector{SharedBytes(ledger::encode_block(blocks[index]))};
        };
        RETURN_IF_ERROR(storage::keep_lost_blocks(disk_, directory_.paths(), identity().cluster,
                                                  first, blocks.back().header.height, read));
        return announce_lost();
      });
}

void NodeStorage::dismiss_lost(RequestKey request) {
  blocks_->call([this, request](storage::BlockStore& /*store*/) {
    return announce_lost({{}, request, storage::dismiss_lost_blocks(disk_, directory_.paths())});
  });
}

Result<void> NodeStorage::announce_lost(LostWritesChanged event) {
  ASSIGN_OR_RETURN(files, storage::list_lost_blocks(disk_, directory_.paths()));
  if (files.empty() && !event.dismissal) return {};
  for (const storage::LostFile& file : files) event.through = std::max(event.through, file.last);
  const bool taken = events_.push(std::move(event));
  invariant(taken, "a repair keeps few files, and one dismissal runs at a time");
  return {};
}

void NodeStorage::quarantine_from(Height first) {
  std::promise<void> done;
  auto finished = done.get_future();
  blocks_->quarantine_from(first, [&done] { done.set_value(); });
  const watchdog::Idle idle;
  finished.wait();
}

void NodeStorage::start_over() {
  stop();
  const auto renewed = directory_.renew(disk_, Incarnation(random_number()));
  if (!renewed) end_the_node(renewed.error());
}

void NodeStorage::stop() {
  if (upkeep_) upkeep_->stop();
  if (blocks_) blocks_->stop();
  if (log_) log_->stop();
}

LogReport NodeStorage::log_report() const {
  using storage::SyncCounters;
  const SyncCounters& counters = log_->counters();
  LogReport report;
  report.disk_wait = std::chrono::duration_cast<Duration>(
      std::max(watchdog::state_of(storage::LogThread::kName).wait,
               watchdog::state_of(storage::BlockThread::kName).wait));
  report.syncs = counters.syncs;
  report.records = counters.records;
  report.bytes = counters.bytes;
  report.seconds_total = static_cast<double>(counters.total_sync_us) / 1e6;
  for (std::size_t i = 0; i < SyncCounters::kBoundsMicroseconds.size(); ++i) {
    report.latencies.push_back({static_cast<double>(SyncCounters::kBoundsMicroseconds[i]) / 1e6,
                                counters.buckets[i].load(std::memory_order_relaxed)});
  }
  return report;
}

}  // namespace paxledger::node
