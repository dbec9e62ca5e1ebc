#include "operations/backup/restore/restore_backup.hpp"

#include <utility>

#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/user.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/replay/backup_replay.hpp"

namespace paxledger::backup {
namespace {

// Sessions, leases, nodes and invitations to join belong to the old cluster.
bool is_restored(const kv::Entry& entry) {
  if (entry.key.starts_with(kv::kUserPrefix)) {
    const auto user = kv::parse_user(entry.value);
    return user && user->expires == ClusterTime(0);
  }
  if (is_front_entry(entry)) return true;
  return !entry.key.starts_with(kv::kStatePrefix) && entry.key != kv::kNodesKey;
}

Error replaced_meanwhile(const os::InputFile& file) {
  return {ErrorCode::unverified, file.name() + " was replaced during the restore"};
}

}  // namespace

Result<void> check_unused(const local_cluster::LocalCluster& cluster) {
  const config::Configuration& configuration = cluster.configuration();
  if (configuration.nodes_here().empty()) {
    return Error{
        ErrorCode::configuration,
        concat(configuration.file.string(), " has no node on this machine: the secret keys ",
               configuration.data_dir.string(),
               "/node-N.key are missing. Put them back, or prepare new nodes in an empty folder "
               "and restore there.\n"
               "For one machine: `mkdir restored && cd restored && paxledger up --nodes 3 --secure "
               "&& paxledger down && rm -r data/node-[123]`\n"
               "For several machines: `paxledger init --no-start`")};
  }
  for (const local_cluster::NodeData& each : local_cluster::inspect_data(configuration, {})) {
    if (!each.has_data && cluster.process(each.node).pid == 0) continue;
    return Error{ErrorCode::bad_request,
                 concat("node ", each.node.value(),
                        " runs or has data, which a restore never overwrites. Stop the nodes and "
                        "move the folders ",
                        configuration.data_dir.string(), "/node-N away, or use another data_dir")};
  }
  return check_can_create(configuration, {});
}

Result<RestoreSource> open_plain_backup(os::InputFile& file,
                                        const std::optional<ledger::ClusterKeys>& keys,
                                        const Observer& observer) {
  ASSIGN_OR_RETURN(summary, read_backup(file, keys, observer));
  const ledger::Checkpoint checkpoint = summary.checkpoint;
  // The file is read again, so that its data need not fit into memory.
  const auto visit = [&file, checkpoint, observer](const EntryVisitor& each) -> Result<void> {
    RETURN_IF_ERROR(file.rewind());
    ASSIGN_OR_RETURN(again, read_backup_pages(file, observer, each));
    if (again.checkpoint == checkpoint) return {};
    return replaced_meanwhile(file);
  };
  const auto source = [&file, keys, checkpoint, observer](MessageSearch& search) -> Result<void> {
    const auto add = [&](std::string_view record) -> Result<void> {
      ASSIGN_OR_RETURN(messages, SignedMessages::decode(record, checkpoint.cluster));
      return search.add(messages);
    };
    RETURN_IF_ERROR(file.rewind());
    ASSIGN_OR_RETURN(again, read_backup(file, keys, observer, {}, {}, add));
    if (again.checkpoint == checkpoint) return {};
    return replaced_meanwhile(file);
  };
  EarlierMessages messages = EarlierMessages::of(summary.topics, source, summary.messages);
  return RestoreSource{std::move(summary), visit, std::move(messages)};
}

Result<RestoreSource> open_history_backup(os::InputFile& file,
                                          const std::optional<ledger::ClusterKeys>& keys,
                                          const kv::Moment& moment, const Observer& observer) {
  ASSIGN_OR_RETURN(state, state_in_backup(file, keys, moment, observer));
  // New revisions must exceed all old ones, also those after the moment.
  BackupSummary summary{.checkpoint = state.backup.end.checkpoint,
                        .revision = state.backup.end.revision,
                        .origin = state.origin,
                        .leases = std::move(state.leases),
                        .time = state.time,
                        .is_secured = state.is_secured};
  for (const kv::KeyRange& part : kv::KeyRange().visible_parts())
    summary.keys += state.tree.totals(part).keys;
  const auto visit = [tree = state.tree](const EntryVisitor& each) -> Result<void> {
    for (auto cursor = tree.seek({}); const auto entry = cursor.next();) {
      RETURN_IF_ERROR(each(*entry));
    }
    return {};
  };
  const auto source = [&file, keys, end = summary.checkpoint,
                       observer](MessageSearch& search) -> Result<void> {
    const auto add = [&search](const auto& part) { return search.add(part); };
    Observer quiet = observer;
    quiet.progress = Observer().progress;
    RETURN_IF_ERROR(file.rewind());
    ASSIGN_OR_RETURN(again, read_intact_part(file, keys, quiet, {.block = add, .messages = add}));
    if (again.end.checkpoint == end) return {};
    return replaced_meanwhile(file);
  };
  observer.progress("looking for the messages");
  ASSIGN_OR_RETURN(messages, EarlierMessages::search(state.tree, source));
  summary.messages = messages.census;
  return RestoreSource{std::move(summary), visit, std::move(messages), state.revision};
}

Result<std::uint64_t> copy_restored_entries(const RestoreSource& source,
                                            const EarlierData::Put& put) {
  std::uint64_t left_out = 0;
  const auto copy = [&](const kv::Entry& entry) -> Result<void> {
    std::optional<kv::Lease> lease;
    const auto found = source.summary.leases.find(entry.lease);
    if (found != source.summary.leases.end()) lease = found->second;
    if (is_left_out(entry, lease)) {
      ++left_out;
      return {};
    }
    if (!is_restored(entry)) return {};
    return put(entry, lease);
  };
  RETURN_IF_ERROR(source.visit(copy));
  return left_out;
}

Result<RestoredBackup> restore_backup(const config::Configuration& configuration,
                                      const RestoreSource& source, const RestoreChoice& choice,
                                      const Observer& observer) {
  if (source.summary.is_secured) {
    RETURN_IF_ERROR(check_stays_protected(configuration, choice, "is of a secured cluster"));
  }
  if (!choice.accepts_loss) RETURN_IF_ERROR(source.messages.check_complete("the backup"));
  RestoredBackup restored;
  const auto copy = [&](const EarlierData::Put& put) -> Result<void> {
    ASSIGN_OR_RETURN(left_out, copy_restored_entries(source, put));
    restored.leased_keys_left_out = left_out;
    return {};
  };
  const EarlierData data{.revision = source.summary.revision,
                         .origin = source.summary.origin,
                         .time = source.summary.time,
                         .keys = source.summary.keys,
                         .lower_revisions = choice.lower_revisions,
                         .accepts_loss = choice.accepts_loss,
                         .messages = source.messages,
                         .copy = copy};
  ASSIGN_OR_RETURN(name, create_cluster(configuration, data, observer));
  restored.cluster = std::move(name);
  return restored;
}

}  // namespace paxledger::backup
