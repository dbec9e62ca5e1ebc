#include "operations/verify/stored_messages.hpp"

#include <fmt/format.h>

#include <optional>

#include "base/try.hpp"
#include "core/engine/checkpoints/snapshot.hpp"
#include "core/kv/topics/keys.hpp"
#include "core/ledger/checkpoint.hpp"
#include "disk/storage/recovery/recovery.hpp"
#include "disk/upkeep/messages/message_audit.hpp"

namespace paxledger::verify {
namespace {

// Checks the entries against the checkpoint.
Result<engine::AppliedState> decode_snapshot(storage::SnapshotReader& reader) {
  std::optional<engine::SnapshotDecoder> decoder;
  RETURN_IF_ERROR(reader.read_all([&](const SharedBytes& piece) -> Result<void> {
    if (!decoder) {
      const auto record = ledger::decode_checkpoint(piece.view());
      decoder.emplace(record ? record->checkpoint.cluster : ClusterId());
    }
    return decoder->add(piece.view());
  }));
  if (!decoder) return Error{ErrorCode::damaged, "it is empty"};
  return decoder->finish();
}

// The head ties the snapshot to the cluster's blocks.
Result<storage::ChainHead> head_of_snapshot(storage::SnapshotReader& reader) {
  ASSIGN_OR_RETURN(state, decode_snapshot(reader));
  return storage::ChainHead{state.height(), state.head().hash};
}

// Returns the state that a start would reach. Damage ends that early, and the caller reports it.
Result<kv::Tree> rebuild_state(storage::Disk& disk, const std::string& root, ClusterId cluster) {
  engine::AppliedState state(cluster);
  const auto load = [&state](storage::SnapshotReader& reader) -> Result<storage::ChainHead> {
    ASSIGN_OR_RETURN(loaded, decode_snapshot(reader));
    state = std::move(loaded);
    return storage::ChainHead{state.height(), state.head().hash};
  };
  const auto reset = [&] { state = engine::AppliedState(cluster); };
  const auto apply = [&state](const ledger::Block& block) -> Result<void> {
    state.keep_recent_changes(0);
    RETURN_IF_ERROR(state.apply_block(block));
    state.drop_trees_below(Height(UINT64_MAX));
    return {};
  };
  RETURN_IF_ERROR(storage::read_history(disk, root, cluster, apply, {load, reset}));
  return state.store().tree();
}

// Returns nothing if the directory is too old for messages in its blocks, or cannot be opened.
std::optional<ClusterId> cluster_with_runs(storage::Disk& disk, const std::string& root) {
  const auto directory = storage::DataDirectory::inspect(disk, root);
  if (!directory || directory->identity().version < kv::kRunsVersion) return std::nullopt;
  return directory->identity().cluster;
}

}  // namespace

Result<storage::VerifyReport> verify_with_messages(storage::Disk& disk, const std::string& root,
                                                   const storage::Progress& progress) {
  const std::optional<ClusterId> cluster = cluster_with_runs(disk, root);
  if (!cluster) return storage::verify_directory(disk, root, progress, head_of_snapshot);

  const storage::DirectoryPaths paths{root};
  Result<kv::Tree> state = rebuild_state(disk, root, *cluster);
  upkeep::MessageAudit audit(disk, {paths.blocks(), paths.quarantine(), *cluster},
                             state ? std::exchange(*state, {}) : kv::Tree());
  const auto inspect = [&audit](const ledger::Block& block) { return audit.check(block); };
  ASSIGN_OR_RETURN(report,
                   storage::verify_directory(disk, root, progress, head_of_snapshot, inspect));
  if (!state && report.intact()) return state.error();
  if (const std::uint64_t count = audit.count_below(report.first); count > 0) {
    report.problems.push_back({paths.blocks(), 0, report.first,
                               fmt::format("the node lacks {} kept messages, which are in earlier "
                                           "blocks; it copies them from its peers while it runs",
                                           count)});
  }
  return report;
}

}  // namespace paxledger::verify
