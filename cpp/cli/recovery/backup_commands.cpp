// backup and restore.
#include <fmt/format.h>

#include <memory>

#include "cli/commands.hpp"
#include "cli/connection.hpp"
#include "cli/history/file_kind.hpp"
#include "cli/recovery/backup_file.hpp"
#include "cli/recovery/new_cluster.hpp"
#include "cli/terminal.hpp"
#include "client/keys/scan.hpp"
#include "client/proofs/trust.hpp"
#include "kv/state_keys.hpp"
#include "kv/user.hpp"

namespace paxledger::cli {
namespace {

struct BackupArguments {
  std::string file;
  std::string keys;  // a cluster.pub, or empty
  bool lower_revisions = false;
};

Result<BackupSummary> check_backup(net::InputFile& file, const std::string& keys_file) {
  if (keys_file.empty()) return read_backup(file, std::nullopt);
  const auto keys = client::read_keys(keys_file);
  if (!keys) return keys.error();
  return read_backup(file, *keys);
}

Json backup_json(const BackupSummary& summary, bool signatures_checked) {
  return {{"ok", true},
          {"keys", summary.keys},
          {"revision", summary.revision.value()},
          {"height", summary.checkpoint.height.value()},
          {"state", summary.checkpoint.state.hex()},
          {"signatures_checked", signatures_checked}};
}

std::string backup_text(const BackupSummary& summary, bool signatures_checked) {
  return fmt::format("{} keys at checkpoint {}, {}", summary.keys,
                     summary.checkpoint.height.value(),
                     signatures_checked ? "signed by a majority"
                                        : "whose signatures were NOT checked (--keys does that)");
}

// Checks that the history continues the remembered checkpoint. Errors: pruned, only if more than
// half of the endpoints say so; those of a verified read.
Result<client::Proven> check_history(client::Verifier& verifier) {
  auto first = verifier.get(kv::kCountersKey);
  if (first || first.error().code != ErrorCode::pruned) return first;
  const std::size_t endpoints = verifier.client().options().endpoints.size();
  std::size_t pruned = 0;
  for (std::size_t endpoint = 0; endpoint < endpoints; ++endpoint) {
    auto proven = verifier.get(kv::kCountersKey, {.endpoint = endpoint});
    if (proven || proven.error().code == ErrorCode::unverified) return proven;
    if (proven.error().code == ErrorCode::pruned) ++pruned;
  }
  if (pruned > endpoints / 2) return first;
  return Error{ErrorCode::no_quorum, "too few nodes confirm this: " + first.error().message};
}

Result<ExitCode> backup(const CommonOptions& options, const BackupArguments& arguments) {
  if (auto checked = check_not_terminal(arguments.file, "a backup"); !checked)
    return checked.error();
  auto connection = connect(options);
  if (!connection) return connection.error();
  auto verifier = connection->verifier(arguments.keys);
  if (!verifier) return verifier.error();
  show_progress("waiting for a checkpoint");
  // Not the scan itself, which also ends with `pruned` if nodes drop the state that it reads.
  const auto linked = check_history(**verifier);
  const client::Trust trust = (*verifier)->trust();
  if (!linked) {
    if (linked.error().code != ErrorCode::pruned || trust.note.empty()) return linked.error();
    say("warning: checking only the signatures of this backup: " + linked.error().message);
    *verifier = std::make_shared<client::Verifier>(*connection->client, trust.keys);
  }
  const auto progress = [](std::size_t keys) {
    show_progress(fmt::format("fetching: {} keys", keys));
  };
  const auto scanned = client::scan(
      *connection->client,
      {.progress = progress, .verifier = *verifier, .range = kv::KeyRange{}, .keep_proofs = true});
  if (!scanned) return scanned.error();
  if (!linked && scanned->height <= trust.checkpoint.height) {
    return Error{ErrorCode::unverified,
                 fmt::format("the node says that checkpoint {} is too old, but offers checkpoint "
                             "{}: the history was rolled back, or the node lies",
                             trust.checkpoint.height.value(), scanned->height.value())};
  }
  const auto summary = write_backup(arguments.file, *scanned->pages);
  if (!summary) return summary.error();
  Json json = backup_json(*summary, true);
  json["history_checked"] = linked.ok();
  return print(options, json, "saved " + backup_text(*summary, true));
}

// Errors: configuration, bad_request (a node of this machine runs or has data).
Result<void> check_unused(const control::LocalCluster& cluster) {
  const config::Configuration& configuration = cluster.configuration();
  if (configuration.nodes_here().empty()) {
    return Error{ErrorCode::configuration,
                 configuration.file.string() +
                     " has no node on this machine; `paxledger init --no-start` prepares one"};
  }
  for (const control::NodeData& each : control::inspect_data(configuration, {})) {
    if (!each.has_data && cluster.process(each.node).pid == 0) continue;
    return Error{ErrorCode::bad_request,
                 fmt::format("node {} runs or has data, which a restore never overwrites. Stop the "
                             "nodes and move the folders {}/node-N away, or use another data_dir",
                             each.node.value(), configuration.data_dir.string())};
  }
  return check_can_found(configuration, {});
}

// Sessions, leases, nodes and invitations to join belong to the old cluster.
bool is_restored(const kv::Entry& entry) {
  if (entry.key.starts_with(kv::kUserPrefix)) {
    const auto user = kv::parse_user(entry.value);
    return user && user->expires == ClusterTime(0);
  }
  return !entry.key.starts_with(kv::kStatePrefix) && entry.key != kv::kNodesKey;
}

Result<ExitCode> restore(const CommonOptions& options, const BackupArguments& arguments) {
  const auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  if (auto unused = check_unused(**cluster); !unused) return unused.error();
  auto file = net::InputFile::open(arguments.file);
  if (!file) return file.error();
  // Nothing changes before all of it is checked, so it is read twice.
  if (auto kept = file->keep(); !kept) return kept.error();
  const auto start = file->peek(kFileStartBytes);
  if (!start) return start.error();
  if (const FileKind kind = kind_of_file(*start); kind != FileKind::backup) {
    return Error{ErrorCode::unverified,
                 fmt::format("invalid backup: {} is {}, not a file of `paxledger backup`",
                             file->name(), describe(kind))};
  }
  const auto summary = check_backup(*file, arguments.keys);
  if (!summary) return summary.error();
  std::uint64_t left_out = 0;
  const auto copy = [&](const EarlierData::Put& put) -> Result<void> {
    if (auto rewound = file->rewind(); !rewound) return rewound;
    const auto again = read_backup(*file, std::nullopt, [&](const kv::Entry& entry) {
      const auto found = summary->leases.find(entry.lease);
      const auto lease =
          found == summary->leases.end() ? std::nullopt : std::optional(found->second);
      if (is_left_out(entry, lease)) return ++left_out, Result<void>();
      return is_restored(entry) ? put(entry, lease) : Result<void>();
    });
    if (!again) return again.error();
    if (again->checkpoint == summary->checkpoint) return {};
    return Error{ErrorCode::unverified, file->name() + " was replaced during the restore"};
  };
  const auto name =
      found_cluster((*cluster)->configuration(), {.revision = summary->revision,
                                                  .origin = summary->origin,
                                                  .keys = summary->keys,
                                                  .lower_revisions = arguments.lower_revisions,
                                                  .copy = copy});
  if (!name) return name.error();
  Json json = backup_json(*summary, !arguments.keys.empty());
  json["cluster"] = *name;
  std::string text = fmt::format("restored {}. The new cluster {} is running",
                                 backup_text(*summary, !arguments.keys.empty()), *name);
  mention_leased_keys(left_out, json, text);
  return print(options, json, text);
}

}  // namespace

Result<ExitCode> verify_backup(const CommonOptions& options, net::InputFile& file,
                               const std::string& keys_file) {
  const auto summary = check_backup(file, keys_file);
  if (!summary) return summary.error();
  return print(options, backup_json(*summary, !keys_file.empty()),
               "a complete backup of " + backup_text(*summary, !keys_file.empty()));
}

void add_backup_commands(CommandLine& line) {
  const auto arguments = std::make_shared<BackupArguments>();
  auto* const backup_app =
      line.add(line.app, "backup", "Save all keys and users, with their proofs, to a file", backup,
               arguments);
  line.add_output(*backup_app, "backup", arguments->file, "The file; - is standard output")
      ->required();
  auto* const restore_app =
      line.add(line.app, "restore", "Make a new cluster of a backup", restore, arguments);
  line.add_input(*restore_app, "backup", arguments->file, "The file; - is standard input")
      ->required();
  for (CLI::App* const app : {backup_app, restore_app}) {
    add_keys_option(line, *app, arguments->keys,
                    "cluster.pub: a majority must have signed the data");
  }
  restore_app->add_flag("--lower-revisions", arguments->lower_revisions, kLowerRevisionsHelp);
}

}  // namespace paxledger::cli
