// The disk of one simulated node: the production storage on a disk in memory.
//
// The work of the storage threads happens when it is asked for, in the same order: records are
// written in groups with one sync, blocks are written before the next use of the block files, a
// block sync trims the log, and a spare segment is prepared.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/result.hpp"
#include "core/engine/io.hpp"
#include "core/engine/replica.hpp"
#include "core/paxos/records.hpp"
#include "disk/storage/log/log_queue.hpp"
#include "disk/storage/recovery/block_recovery.hpp"
#include "disk/storage/recovery/recovery.hpp"
#include "sim/checks/agreed_history.hpp"
#include "sim/disk/inventory.hpp"
#include "sim/disk/rot.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::history {
class Store;
}

namespace paxledger::upkeep {
class Host;
class Upkeep;
struct Options;
struct Status;
}  // namespace paxledger::upkeep

namespace paxledger::sim {

// The version of a program of the next release, for the fault `versions`. It adds no command, and
// it marks a directory by an empty file beside it, because today's code reads no such identity.
inline constexpr Version kNextVersion = storage::kDirectoryVersionMax.next();

// Sizes of files. Small ones make rotation, trimming and quarantine frequent.
struct DiskOptions {
  std::uint64_t segment_bytes = 16'384;  // a multiple of 512, at least 8 KiB
  std::uint64_t block_file_bytes = std::uint64_t{64} << 20;
  std::size_t snapshot_piece_bytes = storage::kSnapshotPieceBytes;
  // How much history a node keeps; 0: no limit.
  std::uint64_t history_bytes = 0;
  Duration history_age{0};
  std::size_t index_changes = std::size_t{1} << 17;  // in one segment of the index
  std::size_t repair_message_bytes = std::size_t{256} << 10;
  std::uint64_t compressed_piece_bytes = 0;  // 0: no compression
  Duration scrub_interval{0};                // 0: no scrub

  [[nodiscard]] bool prunes() const { return history_bytes > 0 || history_age > Duration(0); }
};

// What the last start could rely on: the records that were reported durable, and those that were
// being written.
struct Remembered {
  paxos::DurableState durable;           // as far as it is known to be kept
  std::vector<engine::Persist> pending;  // each whole or not at all, in this order
  Height synced;
  Height snapshot;  // the newest that was reported durable; 0 if it may be damaged
  Height decided;   // at the start before; of slots up to it the log may say more than `durable`
  // Parts of it are gone, and the checker knows: what was lost, damaged, or quarantined on purpose.
  bool log_lost = false;
  bool blocks_lost = false;
  // Since the last sync of blocks sectors may have been written in part, or a file not have become
  // shorter. Block files carry no marks, so that either may be called damage of blocks that were
  // never synced.
  bool torn = false;
  // A bit is flipped in a block file that has a sector of zeros. A node cannot tell this from a
  // write that a crash cut short; it cuts off the blocks, and finds them in its log.
  bool looks_torn = false;
  // The damage that the start reported and a verification just before it did not find.
  std::string unverified;
};

// Invariants:
//  1. durable() is what the completed writes amount to, in the order of their tickets; what is
//     above trimmed() is in the log.
//  2. After the first failed operation nothing is written any more; failure() says why, and the
//     node ends: crash() or kill() is all that is left to do.
// Not thread-safe.
class NodeDisk {
 public:
  // `nodes`: of the new cluster.
  NodeDisk(std::string cluster_name, ClusterId cluster, NodeId node, std::vector<NodeId> nodes,
           const DiskOptions& options);
  ~NodeDisk();
  NodeDisk(const NodeDisk&) = delete;
  NodeDisk& operator=(const NodeDisk&) = delete;

  // --- starting and running

  // Recovers like a starting node. Precondition: !open(). Errors: those of recover_storage.
  Result<engine::Recovered> start();
  [[nodiscard]] bool open() const { return storage_.has_value(); }
  // Precondition: open().
  [[nodiscard]] const storage::Identity& identity() const { return storage_->directory.identity(); }
  // The notices of the last start.
  [[nodiscard]] const std::vector<storage::Notice>& notices() const { return notices_; }
  // What had been durable before the last start.
  [[nodiscard]] const Remembered& remembered() const { return remembered_; }

  // A write of the log that was handed over and is not durable yet.
  void begin_write(engine::Persist write);
  [[nodiscard]] bool writing() const { return !pending_.empty(); }
  // The disk is full. complete_writes() tries again.
  [[nodiscard]] bool full() const { return full_; }
  [[nodiscard]] std::size_t pending_count() const { return pending_.size(); }
  // The `count` oldest pending writes become durable by one write and one sync. None if that
  // failed, or there was no room. Precondition: writing() or full().
  std::vector<engine::Persist> complete_writes(std::size_t count);

  [[nodiscard]] std::uint64_t log_position() const { return storage_->log->next_sequence(); }

  // Programs below this version refuse the directory.
  [[nodiscard]] Version version() const { return version_; }
  // The directory gets this version before further blocks are written.
  void want_version(Version version) { wanted_version_ = version; }
  [[nodiscard]] Version wanted_version() const { return wanted_version_; }
  // Does that now. False if it failed, or there was no room.
  bool raise_version();
  void store_peer_log_positions(const std::map<NodeId, paxos::PeerLogPosition>& sightings);
  // The next start finds a new incarnation.
  void start_over();

  // Only the upkeep needs the record.
  void append_block(const ledger::Block& block, kv::BlockRecord record = {});
  // Writes the blocks that wait, as far as there is room. False if the disk has failed.
  bool flush_blocks();
  // Syncs the blocks and trims the log segments that they cover.
  void sync_blocks();
  // The same with a full log segment, so that all covered acceptances are trimmed.
  void trim_log();
  // Encoded blocks of `first` and above, at least one if there is one, about `bytes_max` bytes.
  // Errors: pruned; damaged; io, and then it may be tried again.
  Result<std::vector<SharedBytes>> load(Height first, std::size_t bytes_max);
  // Quarantines the blocks from `first` on, as they are not the cluster's.
  void quarantine_blocks(Height first);

  // --- the upkeep. Precondition: open().
  // It ends with the process. The host must live as long.
  void start_upkeep(upkeep::Host& host, const upkeep::Options& options);
  [[nodiscard]] upkeep::Upkeep& upkeep() { return *upkeep_; }
  // Syncs the blocks, and calls Log::forget().
  void forget(Height mark);
  [[nodiscard]] Height forgotten() const { return forgotten_; }
  [[nodiscard]] Slot awaited_slot() const { return storage_->log->awaited_slot(); }
  void fail(const Error& error) { failure_ = failure_.value_or(error); }

  // --- snapshots. Precondition: open().
  // Syncs the blocks, and hands the copy to the upkeep. False if there was no room.
  bool begin_snapshot(const engine::StateCopy& copy);
  // Updates snapshot().
  void note_snapshots();
  // Returns the snapshots that the node has reason to count on: it cannot know of rot before it has
  // looked.
  [[nodiscard]] std::vector<Height> trusted_snapshots() const;
  Result<paxos::SnapshotPiece> load_piece(Height height, std::uint64_t offset);
  // Returns the offset that is wanted next.
  Result<std::uint64_t> store_piece(const paxos::SnapshotPiece& piece);
  // The last piece is stored. The next start installs the snapshot.
  [[nodiscard]] bool has_received() const { return has_received_; }
  void quarantine_snapshots(Height first);
  [[nodiscard]] Height first_block() const { return storage_->blocks->first(); }

  // The first operation that failed since the start. The process ends.
  [[nodiscard]] const std::optional<Error>& failure() const { return failure_; }

  // --- ends and faults

  // Power failure: unsynced data is lost. With `chaos` it happens during any disk operation, and
  // again while the node recovers; unsynced data is then lost, kept or torn as `unsynced` or else
  // `chaos` says.
  void crash(Prng* chaos, std::optional<SimulatedDisk::Unsynced> unsynced = {});
  // Only the process ends. With `chaos`, during any disk operation.
  void kill(Prng* chaos);
  // Stops `work` at a random disk operation, or before a snapshot is installed; crash() or kill()
  // must follow. False if the work was complete before.
  bool interrupt(const std::function<void()>& work, Prng& chaos);
  // Loses everything.
  void wipe();
  // Loses what is not on that disk.
  void replace(std::unique_ptr<SimulatedDisk> disk);
  // One bit of one file flips, whether the node runs or not; nothing if there is nothing to flip. A
  // log has one flipped bit at most: a mark and another byte of its last frame together look like a
  // torn tail (docs/decisions/0003).
  std::optional<SimulatedDisk::Flip> flip_bit(Prng& random);
  // Whether a bit is flipped in a file that counts, and no start has quarantined that file. Or the
  // only snapshot of a pruned history had one.
  [[nodiscard]] bool has_flipped_bits() const;
  void suffer(const Rot& rot);
  // Whether it has flipped bits, or rot that is not known to be healed.
  [[nodiscard]] bool is_damaged() const { return has_rot_ || has_flipped_bits(); }
  [[nodiscard]] bool was_ever_damaged() const { return was_ever_damaged_; }
  // Reads the files, if that may change is_damaged().
  void forget_healed_rot();
  // A bit of the block above `keep` flips, if there is one. Precondition: !open().
  void damage_blocks(Height keep);
  // Replaces the blocks from `from` on by others that link correctly, and removes the snapshots of
  // these. Precondition: !open().
  void forge_blocks(Height from, const AgreedHistory& history);
  // Changes `key` in the newest snapshot, and all digests and checksums with it. Precondition:
  // !open(), and there is an intact snapshot.
  void forge_snapshot(const std::string& key);

  // --- looking

  [[nodiscard]] const paxos::DurableState& durable() const { return durable_; }
  // The log holds every acceptance above this slot.
  [[nodiscard]] Slot trimmed() const { return trimmed_; }
  [[nodiscard]] std::size_t block_count() const;               // with the pruned ones
  [[nodiscard]] Height snapshot() const { return snapshot_; }  // the newest durable one
  [[nodiscard]] std::vector<Height> snapshots() const;         // the files, rising
  // The first problem that a verification of all files finds, or nothing.
  [[nodiscard]] std::string find_damage() const;
  [[nodiscard]] Inventory inventory() const;
  // The node has copied older blocks. Its peers may lack those between them and `first`.
  void note_copy_below(Height first) { copied_below_ = std::max(copied_below_, first); }
  // Describes a hole in the blocks that no damage, snapshot of a peer or such copy explains.
  [[nodiscard]] std::string unexplained_hole() const;
  [[nodiscard]] Height synced() const { return synced_; }
  // The encoded blocks that are not pruned. Reads all files.
  [[nodiscard]] std::vector<SharedBytes> blocks() const;
  [[nodiscard]] SimulatedDisk& disk() { return *disk_; }
  [[nodiscard]] storage::DirectoryPaths paths() const { return {root_}; }

 private:
  // The intact blocks on disk.
  [[nodiscard]] std::vector<ledger::Block> read_blocks() const;
  [[nodiscard]] storage::StorageOptions storage_options();
  [[nodiscard]] storage::BlockPlace block_place() const;
  Result<storage::RecoveredStorage> recover(engine::AppliedState& state);
  [[nodiscard]] storage::SnapshotLoader loader(engine::AppliedState& state) const;
  bool check(const Result<void>& result);
  bool prepare_spare();
  void write_group();
  void work_until_end(Prng& chaos);
  void close();
  // How it ends: the machine loses power, with what was not synced, or only the process ends.
  struct End {
    bool power_loss = false;
    std::optional<SimulatedDisk::Unsynced> unsynced;
  };
  void end(Prng& chaos, const End& how);
  void go_down(Prng& chaos, const End& how);
  void note_flips();
  void note_damaged_file(const std::string& path);
  void note_unrepaired_gaps();
  [[nodiscard]] bool is_unrepaired(Height height) const;

  std::string root_;
  std::string cluster_name_;
  ClusterId cluster_;
  NodeId node_;
  std::vector<NodeId> nodes_;
  DiskOptions options_;
  std::unique_ptr<SimulatedDisk> disk_;
  std::optional<storage::RecoveredStorage> storage_;  // while the node runs
  std::unique_ptr<history::Store> history_;           // until the upkeep takes it
  std::unique_ptr<upkeep::Upkeep> upkeep_;
  std::vector<storage::Notice> notices_;
  Incarnation incarnation_;  // of the last start; 0 before the first
  std::uint64_t drawn_ = 0;  // how many incarnations
  std::optional<Error> failure_;

  storage::LogQueue queue_;
  storage::LogWork work_;  // taken from it, and not done yet where there is no room
  bool full_ = false;
  std::deque<engine::Persist> pending_;  // what both hold, with what leaves after it
  std::size_t writes_without_spare_ = 0;
  std::vector<ledger::Block> unwritten_;  // handed over, not yet in a file
  std::deque<kv::BlockRecord> records_;   // of those blocks
  Version version_;
  Version wanted_version_;
  bool has_received_ = false;
  Height forgotten_;

  // For the checker only; the node does not see this.
  paxos::DurableState durable_;
  Slot trimmed_;
  Height synced_;
  Height decided_at_start_;
  Height snapshot_;
  Height copied_below_;
  std::vector<storage::HeightRange> damaged_;     // the heights of block files that a fault has hit
  std::vector<storage::HeightRange> unrepaired_;  // those that were holes when the node last ended
  bool lacks_snapshot_ = false;                   // for its pruned blocks
  bool has_rot_ = false;  // or other damage that SimulatedDisk::flips() does not show
  bool was_ever_damaged_ = false;
  bool has_ever_received_ = false;
  bool log_lost_ = false;
  bool blocks_lost_ = false;
  bool log_flipped_ = false;  // a start may find the log damaged
  bool torn_ = false;
  bool looks_torn_ = false;
  Height repair_through_;
  Remembered remembered_;
};

}  // namespace paxledger::sim
