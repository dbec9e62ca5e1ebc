// The snapshots on the disk of a node.
#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "core/engine/checkpoints/snapshot.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/upkeep/upkeep.hpp"
#include "sim/disk/node_disk.hpp"

namespace paxledger::sim {

storage::SnapshotLoader NodeDisk::loader(engine::AppliedState& state) const {
  return [this, &state](storage::SnapshotReader& reader) -> Result<storage::ChainHead> {
    engine::SnapshotDecoder decoder(cluster_);
    const auto decode = [&](const SharedBytes& piece) { return decoder.add(piece.view()); };
    RETURN_IF_ERROR(reader.read_all(decode));
    ASSIGN_OR_RETURN(restored, decoder.finish());
    state = std::move(restored);
    return storage::ChainHead{state.height(), state.head().hash};
  };
}

void NodeDisk::note_snapshots() {
  // A start from an older snapshot may meet holes that the lost one has covered.
  if (storage_->snapshots->newest() < snapshot_ && has_ever_received_) has_rot_ = true;
  snapshot_ = storage_->snapshots->newest();
  lacks_snapshot_ = snapshot_.next() < first_block();
}

std::vector<Height> NodeDisk::snapshots() const {
  const auto heights = storage::list_heights(*disk_, paths().snapshots(), storage::kSnapshotSuffix);
  return heights ? *heights : std::vector<Height>();
}

std::vector<Height> NodeDisk::trusted_snapshots() const {
  if (!was_ever_damaged_) return snapshots();
  const std::set<Height> known = storage_->snapshots->heights();
  return {known.begin(), known.end()};
}

bool NodeDisk::begin_snapshot(const engine::StateCopy& copy) {
  sync_blocks();
  return !failure_ && synced_ >= copy.height() && check(upkeep_->write_snapshot(copy));
}

Result<paxos::SnapshotPiece> NodeDisk::load_piece(Height height, std::uint64_t offset) {
  const auto frame = storage_->snapshots->read(height, offset);
  note_snapshots();
  if (!frame) return frame.error();
  return paxos::SnapshotPiece{frame->height, frame->offset, frame->bytes, frame->is_last()};
}

Result<std::uint64_t> NodeDisk::store_piece(const paxos::SnapshotPiece& piece) {
  has_ever_received_ = true;
  const auto stored = storage_->snapshots->receive({piece.height, piece.offset, piece.bytes});
  if (!stored) return stored.error();
  has_received_ = stored->complete;
  if (has_received_) snapshot_ = std::max(snapshot_, piece.height);
  return stored->next;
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

}  // namespace paxledger::sim
