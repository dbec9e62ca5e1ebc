#include "operations/backup/restore/stored_state.hpp"

#include <utility>

#include "base/try.hpp"
#include "core/engine/checkpoints/snapshot.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "disk/storage/recovery/recovery.hpp"
#include "disk/storage/recovery/salvage.hpp"
#include "operations/backup/concat.hpp"

namespace paxledger::backup {
namespace {

storage::SnapshotLoader loader_into(engine::AppliedState& state, ClusterId cluster) {
  return [&state, cluster](storage::SnapshotReader& reader) -> Result<storage::ChainHead> {
    engine::SnapshotDecoder decoder(cluster);
    const auto add = [&](const SharedBytes& piece) { return decoder.add(piece.view()); };
    RETURN_IF_ERROR(reader.read_all(add));
    ASSIGN_OR_RETURN(loaded, decoder.finish());
    state = std::move(loaded);
    return storage::ChainHead{state.height(), state.head().hash};
  };
}

storage::BlockConsumer consumer_into(engine::AppliedState& state) {
  return [&state](const ledger::Block& block) -> Result<void> {
    RETURN_IF_ERROR(state.apply_block(block));
    return {};
  };
}

// Applies all blocks that link to `state`. Errors: damaged, if their checkpoints contradict it.
Result<void> apply_salvaged_blocks(storage::Salvage& salvage, engine::AppliedState& state) {
  salvage.follow(state.height(), consumer_into(state));
  state.check_state();
  const auto wrong_at = state.wrong_at();
  if (!wrong_at) return {};
  return Error{ErrorCode::damaged,
               concat("the state differs from the checkpoint of block ", wrong_at->value())};
}

Result<engine::AppliedState> continue_snapshot(storage::Disk& disk, storage::Salvage& salvage,
                                               const storage::Salvage::Snapshot& snapshot,
                                               ClusterId cluster) {
  engine::AppliedState state(cluster);
  RETURN_IF_ERROR(
      storage::load_snapshot(disk, snapshot.path, snapshot.height, loader_into(state, cluster)));
  RETURN_IF_ERROR(apply_salvaged_blocks(salvage, state));
  // The node may have quarantined it because the majority had another state.
  if (snapshot.is_quarantined && state.is_unconfirmed()) {
    return Error{ErrorCode::damaged, "no block confirms its checkpoint"};
  }
  return state;
}

// All snapshots are of one chain, so the newest that is usable leads the furthest.
Result<engine::AppliedState> salvage_state(storage::Disk& disk, storage::Salvage& salvage,
                                           ClusterId cluster, std::vector<std::string>& warnings) {
  for (const auto& snapshot : salvage.snapshots()) {
    auto continued = continue_snapshot(disk, salvage, snapshot, cluster);
    if (continued) return continued;
    warnings.push_back(concat("cannot use ", snapshot.path, ": ", continued.error().message));
  }
  engine::AppliedState state(cluster);
  RETURN_IF_ERROR(apply_salvaged_blocks(salvage, state));
  return state;
}

}  // namespace

Result<StoredState> read_state_of_node(const config::Configuration& configuration, NodeId node) {
  const ClusterId cluster = configuration.cluster_id;
  StoredState stored{engine::AppliedState(cluster)};
  const auto reset = [&] { stored.state = engine::AppliedState(cluster); };
  storage::PosixDisk disk;
  ASSIGN_OR_RETURN(damage, storage::read_history(disk, configuration.node_directory(node), cluster,
                                                 consumer_into(stored.state),
                                                 {loader_into(stored.state, cluster), reset}));
  if (!damage.empty()) {
    stored.warnings.push_back(concat("node ", node.value(), " is readable up to height ",
                                     stored.state.height().value(), ": ", damage));
  }
  return stored;
}

Result<StoredState> read_newest_state(const config::Configuration& configuration,
                                      const std::vector<NodeId>& nodes) {
  std::vector<std::string> roots;
  roots.reserve(nodes.size());
  for (const NodeId node : nodes) roots.push_back(configuration.node_directory(node).string());
  storage::PosixDisk disk;
  ASSIGN_OR_RETURN(salvage, storage::Salvage::open(disk, roots, configuration.cluster_id));
  std::vector<std::string> warnings;
  ASSIGN_OR_RETURN(state, salvage_state(disk, salvage, configuration.cluster_id, warnings));
  warnings.insert(warnings.end(), salvage.warnings().begin(), salvage.warnings().end());
  return StoredState{std::move(state), salvage.known_through(), std::move(warnings)};
}

Result<void> search_stored_blocks(const std::vector<std::string>& directories, ClusterId cluster,
                                  MessageSearch& search) {
  storage::PosixDisk disk;
  ASSIGN_OR_RETURN(salvage, storage::Salvage::open(disk, directories, cluster));
  Result<void> searched;
  while (const auto first = search.next_block()) {
    // Of the copies of a block, this takes the one that continues the block before.
    std::optional<Digest> previous;
    const auto take = [&](const ledger::Block& block) -> Result<void> {
      if (!searched || !search.next_block()) return Error{ErrorCode::not_found, "not needed"};
      if (previous && block.header.previous != previous)
        return Error{ErrorCode::damaged, "of another chain"};
      previous = block.hash;
      searched = search.add(block);
      return {};
    };
    salvage.follow(Height(first->value() - 1), take);
    if (!searched) return searched;
    if (search.next_block() == first) search.skip_block();
  }
  return {};
}

}  // namespace paxledger::backup
