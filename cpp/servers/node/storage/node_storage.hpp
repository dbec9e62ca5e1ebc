// The data directory of a running node: the log, the blocks, the snapshots, and their threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/engine/io.hpp"
#include "core/engine/replica.hpp"
#include "core/engine/settings.hpp"
#include "disk/storage/blocks/block_thread.hpp"
#include "disk/storage/directory.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/log/log_thread.hpp"
#include "disk/storage/notice.hpp"
#include "disk/storage/recovery/recovery.hpp"
#include "network/config/configuration.hpp"
#include "network/net/polling/wakeup.hpp"
#include "servers/node/events.hpp"
#include "servers/node/service/block_reads.hpp"
#include "servers/node/storage/logged_blocks.hpp"
#include "servers/node/storage/upkeep_host.hpp"

namespace paxledger::node {

// Why a node cannot start, and with which exit code it ends.
struct StartFailure {
  int exit_code = 0;
  std::string message;
};

// Owns the lock of the data directory, the log thread and the block thread. The event loop uses it
// without waiting for the disk: results arrive in the mailbox, durable tickets through durable().
//
// Invariants:
//  1. Tickets of submit() rise. durable() never falls and never runs ahead of the disk.
//  2. After the first failed write or sync the process ends (storage::FatalHandler).
class NodeStorage {
 public:
  struct Opened {
    std::unique_ptr<NodeStorage> node_storage;
    engine::Recovered recovered;
    std::vector<storage::Notice> notices;
  };
  // Fails if another process uses the directory. open() takes the lock afterwards.
  static std::optional<StartFailure> find_other_process(storage::Disk& disk,
                                                        const config::Configuration& configuration,
                                                        NodeId self);
  // Tells whether the directory is new or was lost.
  static bool is_empty(storage::Disk& disk, const config::Configuration& configuration,
                       NodeId self);

  // Opens and reads the directory of node `self`, and logs its progress every second. Wakes
  // `log_durable_event` when tickets become durable. All references must outlive the result.
  // If a thread fails later, the process ends, unless `outlives_failure` returns true.
  // Without an `archive_disk`, the archive is on `disk`.
  static std::variant<Opened, StartFailure> open(
      storage::Disk& disk, const config::Configuration& configuration, NodeId self,
      storage::OpenMode mode, const net::Wakeup& log_durable_event, EventMailbox& events,
      const upkeep::Status::Counters& counters = {}, std::function<bool()> outlives_failure = {},
      storage::Disk* archive_disk = nullptr);

  ~NodeStorage();
  NodeStorage(const NodeStorage&) = delete;
  NodeStorage& operator=(const NodeStorage&) = delete;

  void submit(Ticket ticket, std::vector<paxos::DurableRecord> records);
  // Every ticket up to this one is on disk. It is 0 before the first write.
  [[nodiscard]] Ticket durable() const { return Ticket(durable_.load()); }

  // Returns the position of the log, which is at least as new as durable().
  [[nodiscard]] std::uint64_t log_position() const { return log_->position(); }

  // Raises the directory's version before any later block is written. Answers by an
  // engine::DirectoryRaised event.
  void raise_directory(Version version);
  // A failure is ignored (disk/storage/sightings_file.hpp).
  void store_peer_log_positions(std::map<NodeId, paxos::PeerLogPosition> positions);

  void append(std::vector<ledger::Block> blocks, std::vector<kv::BlockRecord> records);
  [[nodiscard]] engine::DiskChanged disk_state() const;
  [[nodiscard]] std::size_t queued_block_bytes() const { return blocks_->queued_bytes(); }
  // Answers by a BlocksDurable event. If no blocks are missing, also cleans the quarantine.
  void sync_blocks(bool has_all_blocks);

  // A node outlives this only if its directory was deleted. No read is answered afterwards.
  [[nodiscard]] bool has_block_thread_failed() { return blocks_ && blocks_->has_failed(); }
  // Each answers by a BlocksRead or HistoryAnswered event.
  void read_for_peer(const engine::LoadBlocks& wanted);
  // If `read.first` is 0, it begins with the first block on disk.
  void read_for_client(ClientBlockRead read);

  // Pieces of a transfer pass through the block thread, so that they do not wait for a snapshot
  // that is being written. Answers by SnapshotRead.
  void read_snapshot(const engine::LoadSnapshot& wanted);
  // Answers by SnapshotReceived. Drops the piece if the last one is not stored yet.
  void store_snapshot_piece(const paxos::SnapshotPiece& piece);
  // Stops the upkeep, and quarantines the snapshots from `first` on before later work on the
  // blocks.
  void quarantine_snapshots_from(Height first);

  [[nodiscard]] UpkeepHost& upkeep() const { return *upkeep_; }

  // Copies the blocks from `first` on to a lost file, and waits for it, on a full disk until there
  // is room. A LostWritesChanged event reports it; so does one after open() if there are such
  // files.
  void keep_as_lost(Height first);
  // Answers by a LostWritesChanged event.
  void dismiss_lost(RequestKey request);

  // Moves the blocks from `first` on out of the way, durably, and waits for it.
  void quarantine_from(Height first);
  // Stops. The next open() finds a new incarnation, which has the blocks but an empty log.
  void start_over();
  // Makes everything durable that was handed over, and ends the threads. Idempotent.
  void stop();

  [[nodiscard]] const storage::Identity& identity() const { return directory_.identity(); }
  [[nodiscard]] LogReport log_report() const;
  [[nodiscard]] std::uint64_t block_bytes() const { return blocks_->counters().bytes; }

 private:
  NodeStorage(storage::Disk& disk, storage::DataDirectory directory,
              const net::Wakeup& log_durable_event, EventMailbox& events);
  void start(storage::RecoveredStorage& found, history::Store history, upkeep::Options options);
  void keep_as_lost(std::vector<ledger::Block> blocks);
  // Lists the lost files, and sends the event.
  Result<void> announce_lost(LostWritesChanged event = {});

  storage::Disk& disk_;
  storage::DataDirectory directory_;
  const net::Wakeup& log_durable_event_;
  EventMailbox& events_;
  std::function<bool()> outlives_failure_;
  std::atomic<bool> has_failed_ = false;
  std::size_t bytes_since_failure_ = 0;  // counted as a backlog, since the records pile up
  std::atomic<std::uint64_t> durable_ = 0;
  std::mutex peer_log_positions_mutex_;
  // Positions that wait for the block thread. Newer ones replace them.
  std::optional<std::map<NodeId, paxos::PeerLogPosition>> peer_log_positions_;
  LoggedBlocks logged_;
  std::size_t queued_block_bytes_max_ = 0;
  std::atomic<bool> is_receiving_ = false;
  std::unique_ptr<storage::SnapshotStore> snapshots_;
  std::unique_ptr<storage::LogThread> log_;  // outlives blocks_, whose thread trims it
  std::unique_ptr<storage::BlockThread> blocks_;
  std::unique_ptr<UpkeepHost> upkeep_;
};

}  // namespace paxledger::node
