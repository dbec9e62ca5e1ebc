#include "sim/disk/node_disk.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "core/engine/state/replay.hpp"
#include "core/ledger/chain.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/unwritten_blocks.hpp"
#include "disk/storage/disk/atomic_write.hpp"
#include "disk/storage/recovery/verify.hpp"
#include "disk/storage/sightings_file.hpp"
#include "disk/upkeep/history_recovery.hpp"
#include "disk/upkeep/upkeep.hpp"

namespace paxledger::sim {

namespace {

// In production a thread prepares spare segments. Here it takes this many writes.
constexpr std::size_t kWritesUntilSpare = 2;

// As storage::LogThreadOptions has it.
constexpr std::size_t kGroupBytesMax = std::size_t{16} << 20;

constexpr const char* kNextVersionSuffix = ".next-version";

bool has_zero_sector(std::string_view file) {
  for (std::size_t at = 0; at < file.size(); at += storage::kSectorBytes) {
    if (file.substr(at, storage::kSectorBytes).find_first_not_of('\0') == file.npos) return true;
  }
  return false;
}

// A start replaces a damaged block file by a copy of its beginning. It does not check the blocks
// below its snapshot, so their flipped bits are in the copy too.
void follow_copied_flips(SimulatedDisk& disk, const std::vector<SimulatedDisk::Flip>& before,
                         const std::string& blocks) {
  for (const SimulatedDisk::Flip& flip : before) {
    if (!flip.path.starts_with(blocks + "/")) continue;
    const bool exists = std::ranges::count(disk.paths(), flip.path) > 0;
    if (exists && flip.offset < disk.content(flip.path).size()) disk.note_copied(flip);
  }
}

}  // namespace

NodeDisk::NodeDisk(std::string cluster_name, ClusterId cluster, NodeId node,
                   std::vector<NodeId> nodes, const DiskOptions& options)
    : root_("/data/" + std::to_string(node.value())),
      cluster_name_(std::move(cluster_name)),
      cluster_(cluster),
      node_(node),
      nodes_(std::move(nodes)),
      options_(options),
      disk_(std::make_unique<SimulatedDisk>()) {}

NodeDisk::~NodeDisk() = default;

storage::StorageOptions NodeDisk::storage_options() {
  storage::StorageOptions options;
  options.directory = root_;
  options.cluster_name = cluster_name_;
  options.cluster = cluster_;
  options.node = node_;
  options.nodes = nodes_;
  options.mode =
      incarnation_ == Incarnation(0) ? storage::OpenMode::initialise : storage::OpenMode::open;
  options.fresh_incarnation = Incarnation(node_.value() * std::uint64_t{1'000'000} + ++drawn_);
  options.log.segment_bytes = options_.segment_bytes;
  options.blocks.file_bytes = options_.block_file_bytes;
  if (options_.history_bytes > 0) options.blocks.history.bytes_max = options_.history_bytes;
  if (options_.history_age > Duration(0)) options.blocks.history.age_max = options_.history_age;
  return options;
}

storage::BlockPlace NodeDisk::block_place() const {
  return {paths().blocks(), paths().quarantine(), cluster_};
}

// --- starting ---------------------------------------------------------------------------------

Result<storage::RecoveredStorage> NodeDisk::recover(engine::AppliedState& state) {
  upkeep::HistoryRecovery index(*disk_, paths(), options_.index_changes);
  engine::Replay replay(
      state, [](const auto& task) { task(); }, {},
      std::bind_front(&upkeep::HistoryRecovery::add, &index));
  const auto add = [&replay](const ledger::Block& block) -> Result<void> {
    replay.add(block);
    return {};
  };
  const auto reset = [&] { state = engine::AppliedState(cluster_); };
  auto found = storage::recover_storage(*disk_, storage_options(), add, {}, {loader(state), reset});
  replay.flush();
  if (!found) return found;
  ASSIGN_OR_RETURN(is_next, disk_->exists(root_ + kNextVersionSuffix));
  // The process before may have ended between renaming that file and syncing that.
  if (is_next) RETURN_IF_ERROR(disk_->sync_directory(storage::parent_of(root_)));
  version_ = is_next ? kNextVersion : found->directory.identity().version;
  ASSIGN_OR_RETURN(store, index.finish(state));
  history_ = std::make_unique<history::Store>(std::move(store));
  return found;
}

Result<engine::Recovered> NodeDisk::start() {
  invariant(!open(), "a node starts after it ended");
  engine::Recovered recovered(cluster_);
  bool verified_intact = false;
  if (is_damaged()) note_flips();
  if (has_flipped_bits() && !has_rot_) {
    const auto report = storage::verify_directory(*disk_, root_, {});
    verified_intact = report.ok() && report->intact();
  }
  const auto flips = disk_->flips();
  auto found = recover(recovered.applied);
  follow_copied_flips(*disk_, flips, paths().blocks());
  if (!found) {
    torn_ = true;  // a file that was cut off may be long again, with old blocks behind new ones
    disk_->restart();
    return found.error();
  }
  recovered.durable = std::move(found->durable);
  recovered.log_complete_above = found->log_complete_above;
  recovered.damage = std::move(found->damage);
  recovered.repair_through = found->repair_through;
  notices_ = std::move(found->notices);
  remembered_.unverified = verified_intact && !torn_ ? recovered.damage : "";
  storage_ = std::move(*found);
  // A flipped bit of the log is found, or it changes nothing that the log says.
  const bool is_renewed = identity().incarnation != incarnation_;
  if (std::exchange(log_flipped_, false) && is_renewed) log_lost_ = true;
  incarnation_ = identity().incarnation;
  wanted_version_ = recovered.directory_version = version_;
  recovered.log_position = log_position();
  recovered.sightings = storage::read_sightings(*disk_, paths());
  failure_.reset();
  has_received_ = false;
  forgotten_ = Height(0);
  remembered_.snapshot = snapshot_;
  note_snapshots();
  recovered.snapshot = snapshot_;
  recovered.has_first_block = first_block() == Height(1);
  writes_without_spare_ = 0;

  remembered_.durable = std::exchange(durable_, {});
  remembered_.pending.assign(std::make_move_iterator(pending_.begin()),
                             std::make_move_iterator(pending_.end()));
  pending_.clear();
  remembered_.synced = std::exchange(synced_, storage_->blocks->synced());
  remembered_.log_lost = std::exchange(log_lost_, false);
  remembered_.blocks_lost = blocks_lost_ || is_unrepaired(recovered.applied.height().next());
  remembered_.torn = torn_;
  remembered_.looks_torn = std::exchange(looks_torn_, false);
  // The log remembers missing blocks until they are durable again.
  repair_through_ = std::max(repair_through_, recovered.repair_through);
  blocks_lost_ = synced_ < repair_through_;
  remembered_.decided = std::exchange(decided_at_start_, recovered.applied.height());
  trimmed_ = recovered.log_complete_above;
  durable_ = recovered.durable;
  // Storage does not report acceptances that blocks cover, but they are still in the log.
  if (!remembered_.log_lost) durable_.accepted.merge(std::map(remembered_.durable.accepted));
  durable_.trim(trimmed_);
  return recovered;
}

void NodeDisk::start_upkeep(upkeep::Host& host, const upkeep::Options& options) {
  const upkeep::Stores stores{*disk_, storage_->directory, *storage_->blocks, *storage_->snapshots};
  upkeep_ = std::make_unique<upkeep::Upkeep>(host, stores, std::move(*history_), options);
}

// Notes what the next start may lose.
void NodeDisk::note_flips() {
  was_ever_damaged_ = true;
  blocks_lost_ = blocks_lost_ || lacks_snapshot_;
  if (has_rot_) {
    snapshot_ = Height(0);
    blocks_lost_ = looks_torn_ = true;  // A file that was cut looks like one that was never longer.
  }
  for (const auto& flip : disk_->flips()) {
    log_flipped_ = log_flipped_ || flip.path == paths().identity() ||
                   flip.path.starts_with(paths().log() + "/");
    if (flip.path.starts_with(paths().snapshots() + "/")) {
      snapshot_ = Height(0);
      blocks_lost_ = blocks_lost_ || has_ever_received_ || inventory().first_block > Height(1);
    }
    if (!flip.path.starts_with(paths().blocks() + "/")) continue;
    blocks_lost_ = true;
    looks_torn_ = looks_torn_ || has_zero_sector(disk_->content(flip.path));
  }
}

// --- running ----------------------------------------------------------------------------------

bool NodeDisk::check(const Result<void>& result) {
  if (result) return true;
  if (result.error().code == ErrorCode::disk_full) {
    full_ = true;
  } else if (!failure_) {
    failure_ = result.error();
  }
  return false;
}

void NodeDisk::begin_write(engine::Persist write) {
  invariant(open(), "a node writes while it runs");
  queue_.submit(write.ticket, write.records);
  pending_.push_back(std::move(write));
}

bool NodeDisk::prepare_spare() {
  storage::Log& log = *storage_->log;
  if (!log.wants_spare() || ++writes_without_spare_ < kWritesUntilSpare) return true;
  if (check(storage::prepare_spare(*disk_, log.spare_path(), log.segment_bytes()))) {
    log.spare_is_ready();
    writes_without_spare_ = 0;
  }
  return !failure_;
}

// Continues with work_ as far as there is room.
void NodeDisk::write_group() {
  storage::Log& log = *storage_->log;
  log.reuse_files();
  if (!work_.records.empty() && !check(log.append(work_.records))) return;
  for (const auto& record : work_.records) durable_.replay(record);
  work_.records.clear();
  if (!work_.trim_to || !check(log.trim(*work_.trim_to))) return;
  trimmed_ = std::max(trimmed_, log.complete_above());
  durable_.trim(trimmed_);
}

std::vector<engine::Persist> NodeDisk::complete_writes(std::size_t count) {
  invariant(writing() || full(), "a write is completed only while one is pending");
  full_ = false;
  if (failure_ || !flush_blocks() || !prepare_spare()) return {};
  if (work_.records.empty()) work_ = queue_.take(kGroupBytesMax, count);
  write_group();
  if (failure_ || !work_.records.empty()) return {};
  std::vector<engine::Persist> done;
  while (writing() && pending_.front().ticket <= work_.highest) {
    done.push_back(std::move(pending_.front()));
    pending_.pop_front();
  }
  return done;
}

void NodeDisk::append_block(const ledger::Block& block, kv::BlockRecord record) {
  invariant(block.header.height.value() == block_count() + 1, "blocks are appended in order");
  unwritten_.push_back(block);
  if (upkeep_) records_.push_back(std::move(record));
}

bool NodeDisk::raise_version() {
  if (wanted_version_ <= version_) return true;
  if (failure_) return false;
  const bool is_raised =
      check(wanted_version_ == kNextVersion
                ? storage::write_atomically(*disk_, root_ + kNextVersionSuffix, "")
                : storage_->directory.raise_version(*disk_, wanted_version_));
  if (is_raised) version_ = wanted_version_;
  return is_raised;
}

void NodeDisk::store_peer_log_positions(const std::map<NodeId, paxos::PeerLogPosition>& sightings) {
  if (!failure_) (void)storage::write_sightings(*disk_, paths(), sightings);
}

void NodeDisk::start_over() {
  log_lost_ = true;
  if (!failure_) check(storage_->directory.renew(*disk_, storage_options().fresh_incarnation));
}

bool NodeDisk::flush_blocks() {
  if (failure_) return false;
  if (!raise_version()) return !failure_;
  if (unwritten_.empty()) return true;
  const Height before = storage_->blocks->height();
  check(storage_->blocks->append(unwritten_));
  const auto written = storage_->blocks->height().value() - before.value();
  unwritten_.erase(unwritten_.begin(), unwritten_.begin() + static_cast<std::ptrdiff_t>(written));
  for (; !failure_ && records_.size() > unwritten_.size(); records_.pop_front()) {
    check(upkeep_->add(std::move(records_.front())));
  }
  return !failure_;
}

void NodeDisk::sync_blocks() {
  if (failure_ || !open() || !flush_blocks()) return;
  const auto height = storage_->blocks->sync();
  if (!check(height ? Result<void>() : height.error())) return;
  synced_ = *height;
  torn_ = false;
  if (synced_ >= repair_through_) blocks_lost_ = false;
  queue_.trim(*height);
  // Only trims; submitted records leave with their own write.
  if (!work_.records.empty()) return;
  work_ = queue_.take(0, 0);
  write_group();
}

void NodeDisk::forget(Height mark) {
  sync_blocks();
  if (failure_ || full_) return;
  const auto is_done = storage_->log->forget(mark);
  if (!is_done && is_done.error().code != ErrorCode::disk_full) return fail(is_done.error());
  if (is_done && *is_done) forgotten_ = mark;
  trimmed_ = std::max(trimmed_, storage_->log->complete_above());
  durable_.trim(trimmed_);
}

void NodeDisk::trim_log() {
  if (failure_ || !open() || !flush_blocks()) return;
  // Repeats the current promise until the segment is full.
  const std::vector<paxos::DurableRecord> filler(200, paxos::PromiseRecord{durable_.promised});
  storage::Log& log = *storage_->log;
  const std::uint64_t begin = log.next_sequence();
  const std::size_t segments = log.segment_count();
  while (log.segment_count() == segments && log.next_sequence() < begin + 10'000) {
    if (!check(log.append(filler))) return;
  }
  sync_blocks();
}

Result<std::vector<SharedBytes>> NodeDisk::load(Height first, std::size_t bytes_max) {
  if (!flush_blocks()) return *failure_;
  if (first > storage_->blocks->height())
    return storage::read_unwritten(unwritten_, first, bytes_max);
  return storage_->blocks->read(first, bytes_max);
}

void NodeDisk::quarantine_blocks(Height first) {
  quarantine_snapshots(first);
  if (failure_ || !flush_blocks()) return;
  unwritten_.clear();
  if (!check(storage_->blocks->quarantine_from(first))) return;
  synced_ = std::min(synced_, storage_->blocks->synced());
  // The log remembers the synced ones.
  repair_through_ = std::max(repair_through_, storage_->log->blocks_through());
  blocks_lost_ = true;
}

// --- ends -------------------------------------------------------------------------------------

void NodeDisk::close() {
  if (open()) note_unrepaired_gaps();
  upkeep_.reset();
  history_.reset();
  records_.clear();
  storage_.reset();
  disk_->fail_no_reads();
  queue_ = storage::LogQueue();
  work_ = {};
  full_ = false;
  unwritten_.clear();
}

// Starts everything that may be in progress when the node ends.
void NodeDisk::work_until_end(Prng& chaos) {
  if (!open() || failure_ || chaos.chance(1, 3)) return;
  disk_->crash_at(disk_->operations() + chaos.below(10));
  if (chaos.chance(1, 2) && !flush_blocks()) return;
  if (chaos.chance(1, 4)) {
    writes_without_spare_ = kWritesUntilSpare;
    if (!prepare_spare()) return;
  }
  const paxos::DurableState known = durable_;
  if (chaos.chance(3, 4)) {
    if (work_.records.empty()) work_ = queue_.take(kGroupBytesMax, chaos.between(0, 8));
    write_group();
  }
  if (chaos.chance(1, 3)) sync_blocks();
  // None of it was reported as durable.
  durable_ = known;
}

void NodeDisk::go_down(Prng& chaos, const End& how) {
  using Unsynced = SimulatedDisk::Unsynced;
  static constexpr Unsynced kUnsynced[] = {Unsynced::lost, Unsynced::kept, Unsynced::random,
                                           Unsynced::torn};
  if (how.power_loss) {
    const Unsynced drawn = kUnsynced[chaos.below(4)];
    const Unsynced unsynced = how.unsynced.value_or(drawn);
    disk_->power_loss(unsynced, chaos);
    torn_ = torn_ || unsynced == Unsynced::torn;
  } else {
    disk_->restart();
  }
}

void NodeDisk::end(Prng& chaos, const End& how) {
  work_until_end(chaos);
  close();
  go_down(chaos, how);
  // The node may end again while it recovers. Flipped bits are left for the start that succeeds,
  // which has to report them.
  while (!has_flipped_bits() && chaos.chance(has_received_ ? 3 : 1, 4)) {
    disk_->crash_at(disk_->operations() + chaos.below(40));
    engine::AppliedState state(cluster_);
    static_cast<void>(recover(state).ok());
    go_down(chaos, how);
  }
}

void NodeDisk::crash(Prng* chaos, std::optional<SimulatedDisk::Unsynced> unsynced) {
  if (chaos != nullptr) return end(*chaos, {true, unsynced});
  close();
  Prng nothing_drawn(Seed{0});
  disk_->power_loss(unsynced.value_or(SimulatedDisk::Unsynced::lost), nothing_drawn);
}

void NodeDisk::kill(Prng* chaos) {
  if (chaos != nullptr) return end(*chaos, {});
  close();
  disk_->restart();
}

}  // namespace paxledger::sim
