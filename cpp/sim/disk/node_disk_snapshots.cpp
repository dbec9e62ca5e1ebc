// Snapshots and pruning on the disk of a node, in the order of node/storage/snapshot_tasks.cpp.
#include <algorithm>
#include <utility>

#include "engine/checkpoints/snapshot.hpp"
#include "sim/disk/node_disk.hpp"
#include "storage/blocks/pruning.hpp"
#include "storage/disk/height_files.hpp"

namespace paxledger::sim {

storage::SnapshotLoader NodeDisk::loader(engine::AppliedState& state) const {
  return [this, &state](storage::SnapshotReader& reader) -> Result<storage::ChainHead> {
    engine::SnapshotDecoder decoder(cluster_);
    const auto read =
        reader.read_all([&](const SharedBytes& piece) { return decoder.add(piece.view()); });
    auto restored = read ? decoder.finish() : read.error();
    if (!restored) return restored.error();
    state = std::move(*restored);
    return storage::ChainHead{state.height(), state.head().hash};
  };
}

void NodeDisk::note_snapshots() {
  snapshot_ = storage_->snapshots->newest();
  lacks_snapshot_ = snapshot_.next() < first_block();
}

std::vector<Height> NodeDisk::snapshots() const {
  const auto heights = storage::list_heights(*disk_, paths().snapshots(), storage::kSnapshotSuffix);
  return heights ? *heights : std::vector<Height>();
}

void NodeDisk::write_snapshot(const engine::StateCopy& copy) {
  sync_blocks();
  if (failure_ || synced_ < copy.height()) return;
  engine::SnapshotEncoder encoder(copy, options_.snapshot_piece_bytes);
  if (storage_->snapshots->write(copy.height(), [&] { return encoder.next(); })) note_snapshots();
  invariant(encoder.is_intact(), "later commands do not change a copy of the tree");
}

Result<paxos::SnapshotPiece> NodeDisk::load_piece(Height height, std::uint64_t offset) {
  const auto frame = storage_->snapshots->read(height, offset);
  note_snapshots();
  if (!frame) return frame.error();
  return paxos::SnapshotPiece{frame->height, frame->offset, frame->bytes, frame->is_last()};
}

Result<std::uint64_t> NodeDisk::store_piece(const paxos::SnapshotPiece& piece) {
  const auto stored = storage_->snapshots->receive({piece.height, piece.offset, piece.bytes});
  if (!stored) return stored.error();
  has_received_ = stored->complete;
  if (has_received_) snapshot_ = std::max(snapshot_, piece.height);
  return stored->next;
}

void NodeDisk::prune(const engine::Retention& retention, Timestamp now) {
  const auto unneeded = storage_->snapshots->trim(retention.in_use);
  if (!unneeded || !flush_blocks()) return;
  if (!check(storage_->blocks->prune(std::min(*unneeded, retention.majority), now))) return;
  static_cast<void>(storage::sweep_blocks(*disk_, paths().blocks(), first_block(), {}).ok());
}

void NodeDisk::quarantine_snapshots(Height first) {
  if (failure_) return;
  if (const auto moved = storage_->snapshots->quarantine_from(first); !moved)
    failure_ = moved.error();
  note_snapshots();
}

bool NodeDisk::interrupt(const std::function<void()>& work, Prng& chaos) {
  const std::uint64_t operations_max = std::uint64_t{1} << chaos.between(2, 6);
  const std::uint64_t last = disk_->operations() + chaos.below(operations_max);
  disk_->crash_at(last);
  work();
  disk_->crash_at(UINT64_MAX);
  if (disk_->operations() <= last && !has_received_) return false;
  failure_ = Error{ErrorCode::io, "the machine crashed"};
  return true;
}

std::string NodeDisk::find_damage() const {
  engine::AppliedState state(cluster_);
  const auto report = storage::verify_directory(*disk_->copy(), root_, {}, loader(state));
  if (!report) return report.error().message;
  return report->intact() ? ""
                          : report->problems.front().file + ": " + report->problems.front().text;
}

}  // namespace paxledger::sim
