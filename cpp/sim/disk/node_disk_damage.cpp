// How the disk of a node is lost, damaged or forged.
#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "core/engine/checkpoints/snapshot.hpp"
#include "core/ledger/chain.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "sim/disk/node_disk.hpp"

namespace paxledger::sim {

namespace {

bool is_checkpoint_command(std::string_view bytes) {
  const auto command = kv::parse_command(bytes);
  return command && (command->as<kv::BeginCheckpoint>() != nullptr ||
                     command->as<kv::LogCheckpoint>() != nullptr);
}

std::string snapshot_path(const storage::DirectoryPaths& paths, Height height) {
  return paths.snapshots() + "/" + storage::height_name(height, storage::kSnapshotSuffix);
}

}  // namespace

void NodeDisk::wipe() {
  replace(std::make_unique<SimulatedDisk>());
}

void NodeDisk::replace(std::unique_ptr<SimulatedDisk> disk) {
  invariant(!open(), "a disk is lost while the node is down");
  disk_ = std::move(disk);
  log_lost_ = blocks_lost_ = true;
  repair_through_ = snapshot_ = Height(0);
  has_received_ = lacks_snapshot_ = has_rot_ = false;
}

std::optional<SimulatedDisk::Flip> NodeDisk::flip_bit(Prng& random) {
  const auto in_log = [this](const std::string& path) { return path.starts_with(paths().log()); };
  const auto flips = disk_->flips();
  const bool log_flipped =
      std::any_of(flips.begin(), flips.end(), [&](const auto& flip) { return in_log(flip.path); });
  // Most flips hit the end of the log, the blocks and the snapshots.
  const std::uint64_t part = random.below(snapshot_ == Height(0) ? 8 : 14);
  const std::string wanted = part < 4   ? paths().log() + "/"
                             : part < 7 ? paths().blocks() + "/"
                             : part < 8 ? root_ + "/"
                                        : paths().snapshots() + "/";
  std::vector<std::string> files;
  for (const std::string& path : disk_->paths()) {
    const bool may = !disk_->content(path).empty() && !(log_flipped && in_log(path));
    if (may && path.starts_with(wanted)) files.push_back(path);
  }
  if (files.empty()) return std::nullopt;
  const std::string& path = files[random.below(files.size())];
  const std::string content = disk_->content(path);
  std::uint64_t offset = random.below(content.size());
  // Large parts of a log are prepared but not written.
  for (int tries = 0; tries < 12 && content[offset] == '\0'; ++tries) {
    offset = random.below(content.size());
  }
  const std::size_t used = content.find_last_not_of('\0');
  if (in_log(path) && used != std::string::npos && random.chance(1, 2)) {
    offset = used - random.below(std::min<std::uint64_t>(used + 1, 2 * storage::kSectorBytes));
  }
  const auto mask = static_cast<unsigned char>(1U << random.below(8));
  disk_->flip(path, offset, mask);
  note_damaged_file(path);
  was_ever_damaged_ = true;
  // Compression carries the flip into a new file.
  if (options_.compressed_piece_bytes > 0 && path.starts_with(paths().blocks())) has_rot_ = true;
  return SimulatedDisk::Flip{path, offset, mask};
}

bool NodeDisk::has_flipped_bits() const {
  const std::string log = paths().log() + "/";
  const std::string blocks = paths().blocks() + "/";
  const auto flips = disk_->flips();
  return lacks_snapshot_ || std::any_of(flips.begin(), flips.end(), [&](const auto& flip) {
           return flip.path == paths().identity() || flip.path.starts_with(log) ||
                  flip.path.starts_with(blocks) || flip.path.starts_with(paths().snapshots() + "/");
         });
}

void NodeDisk::suffer(const Rot& rot) {
  has_rot_ = was_ever_damaged_ = true;
  note_damaged_file(rot.path);
  rot.apply(*disk_);
}

void NodeDisk::note_damaged_file(const std::string& path) {
  const std::string directory = paths().blocks() + "/";
  if (!path.starts_with(directory)) return;
  const auto first = storage::parse_block_file_name(path.substr(directory.size()));
  if (!first) return;

  storage::HeightRange heights{*first, storage::kHeightMax};  // The newest file still grows.
  for (const std::string& other : disk_->paths()) {
    if (!other.starts_with(directory)) continue;
    const auto next = storage::parse_block_file_name(other.substr(directory.size()));
    if (next > first) heights.last = std::min(heights.last, storage::height_below(*next));
  }
  damaged_.push_back(heights);
}

// A repair may have replaced a damaged file, and still lack some of its blocks. The next start may
// stop at such a gap, and at no other.
void NodeDisk::note_unrepaired_gaps() {
  unrepaired_.clear();
  for (const storage::BlockStore::Defect& defect : storage_->blocks->defects()) {
    for (const storage::HeightRange& heights : damaged_) {
      if (defect.heights.overlaps(heights)) unrepaired_.push_back(defect.heights.within(heights));
    }
  }
}

bool NodeDisk::is_unrepaired(Height height) const {
  return std::ranges::any_of(unrepaired_,
                             [height](const auto& gap) { return gap.contains(height); });
}

void NodeDisk::forget_healed_rot() {
  if (!has_rot_) return;
  const Inventory files = inventory();
  has_rot_ = !files.is_whole() || files.snapshot < snapshot_;
}

void NodeDisk::damage_blocks(Height keep) {
  invariant(!open(), "blocks are damaged while the node is down");
  const std::vector<ledger::Block> blocks = read_blocks();
  const auto above = std::find_if(blocks.begin(), blocks.end(),
                                  [&](const auto& block) { return block.header.height > keep; });
  if (above == blocks.end()) return;
  const std::string damaged = ledger::encode_block(*above);
  for (const std::string& path : disk_->paths()) {
    if (!path.starts_with(paths().blocks() + "/")) continue;
    const std::size_t found = disk_->content(path).find(damaged);
    if (found == std::string::npos) continue;
    disk_->flip(path, found + 8, 1);
    note_damaged_file(path);
  }
  blocks_lost_ = was_ever_damaged_ = true;
  if (options_.compressed_piece_bytes > 0) has_rot_ = true;
}

void NodeDisk::forge_blocks(Height from, const AgreedHistory& history) {
  invariant(!open(), "history is forged while the node is down");
  const Height last = std::max(Height(block_count()), synced_);
  std::vector<ledger::Block> forged;
  ledger::Chain chain(cluster_);
  while (chain.height() < last) {
    const ledger::Block& block = history.block(chain.height().next());
    if (block.header.height < from) {
      invariant(chain.append(block).ok(), "the simulated disk holds a chain");
      forged.push_back(block);
      continue;
    }
    // The block loses its operations, so the hash of every later block changes. Half of the
    // forgeries keep the checkpoints, which contradict the state then.
    auto commands = *ledger::split_ops(block.ops.view(), block.header.op_count);
    const bool keeps = from.value() % 2 == 0 && block.header.height > from &&
                       std::any_of(commands.begin(), commands.end(), is_checkpoint_command);
    if (!keeps) commands.clear();
    forged.push_back(
        chain.extend(keeps ? block.ops : SharedBytes(), commands, block.header.proposal, 0, 0));
  }
  disk_->lose(paths().blocks());
  const auto made = disk_->make_directories(paths().blocks());
  auto opened =
      storage::BlockStore::open(*disk_, block_place(), storage_options().blocks, Height(0), {}, {});
  invariant(
      made.ok() && opened.ok() && opened->store->append(forged).ok() && opened->store->sync().ok(),
      "history is forged while the disk works");
  snapshot_ = Height(0);
  for (const Height height : snapshots()) {
    if (height >= from) disk_->lose(snapshot_path(paths(), height));
  }
  const std::vector<Height> kept = snapshots();
  if (kept.empty() || is_damaged()) return;
  invariant(opened->store->prune(kept.front(), {}).ok(), "history is forged while the disk works");
}

void NodeDisk::forge_snapshot(const std::string& key) {
  invariant(!open(), "a snapshot is forged while the node is down");
  const Height height = snapshots().back();
  engine::AppliedState state(cluster_);
  const auto loaded =
      storage::load_snapshot(*disk_, snapshot_path(paths(), height), height, loader(state));
  invariant(loaded.ok(), "an intact snapshot is forged");
  engine::StateCopy copy = *state.open_checkpoint();
  copy.tree.write(key, "forged", Revision(1));
  copy.record.checkpoint.state = copy.tree.digest();
  engine::SnapshotEncoder encoder(std::move(copy), options_.snapshot_piece_bytes);
  storage::SnapshotStore store(*disk_, paths(), {});
  const auto written = store.write(height, [&] { return encoder.next(); });
  invariant(written.ok(), "a snapshot is forged while the disk works");
}

}  // namespace paxledger::sim
