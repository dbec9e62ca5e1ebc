// backup and restore.
#include <fmt/format.h>

#include <memory>

#include "base/try.hpp"
#include "cli/commands.hpp"
#include "cli/connection.hpp"
#include "cli/history/file_kind.hpp"
#include "cli/history/past_options.hpp"
#include "cli/members/owners.hpp"
#include "cli/recovery/backup_file.hpp"
#include "cli/recovery/backup_folder.hpp"
#include "cli/recovery/backup_replay.hpp"
#include "cli/recovery/continue_backup.hpp"
#include "cli/recovery/etcd_snapshot.hpp"
#include "cli/recovery/new_cluster.hpp"
#include "cli/terminal.hpp"
#include "kv/state_keys.hpp"
#include "kv/user.hpp"

namespace paxledger::cli {
namespace {

struct BackupArguments {
  std::string file;
  std::string keys;  // a cluster.pub, or empty
  bool history = false;
  Rotation rotation;
  std::optional<std::string> at;
  RevisionChoice revisions;
};

Result<BackupSummary> check_backup(net::InputFile& file, const std::string& keys_file) {
  const auto keys = keys_of(keys_file);
  return keys ? read_backup(file, *keys) : keys.error();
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
                     summary.checkpoint.height.value(), signatures_text(signatures_checked));
}

// What the file is now. A history is never replaced, nor is a file that it cannot continue.
Result<FileKind> kind_of_earlier(const std::string& path, bool with_history) {
  if (is_stream(path) && with_history) {
    return Error{ErrorCode::configuration, "--history continues a file, so it cannot use a pipe"};
  }
  std::error_code error;
  if (is_stream(path) || !std::filesystem::is_regular_file(path, error)) return FileKind::empty;
  auto file = net::InputFile::open(path);
  const auto start = file ? file->peek(kFileStartBytes) : file.error();
  if (!start) return with_history ? Result<FileKind>(start.error()) : FileKind::unknown;
  const FileKind kind = kind_of_file(*start);
  const bool fits = with_history ? kind == FileKind::history_backup || kind == FileKind::backup ||
                                       kind == FileKind::empty
                                 : kind != FileKind::history_backup;
  if (fits) return kind;
  return Error{ErrorCode::configuration,
               fmt::format("{} is {}; {}name another file", path, describe(kind),
                           with_history ? "" : "continue it with --history, or ")};
}

// Nodes of earlier releases refuse this, and others may be down. The backup is good all the same.
void tell_nodes_of_backup(Connection& connection) {
  (void)connection.ask("backup", *connection.select(std::nullopt), std::chrono::seconds(1));
}

Result<ExitCode> back_up_history(const CommonOptions& options, const BackupArguments& arguments,
                                 BackupSource& source, FileKind earlier) {
  auto saved = arguments.rotation.keep > 0
                   ? back_up_into_folder(source, arguments.file, arguments.rotation)
                   : continue_backup(source, arguments.file, earlier);
  if (!saved) {
    Error error = saved.error();
    if (needs_new_file(error) && earlier != FileKind::empty) error.message += "; name a new file";
    // The exit code of `not_found` is that of a missing key.
    if (error.code == ErrorCode::not_found) error.code = ErrorCode::io;
    return error;
  }
  if (!source.is_current()) saved->lacks.emplace_back(kMayLackLastWrites);
  const bool is_complete = saved->lacks.empty();
  if (is_complete) tell_nodes_of_backup(source.connection());
  Json json = history_backup_json(saved->backup, true);
  json.update({{"ok", is_complete},
               {"new_blocks", saved->new_blocks},
               {"history_checked", source.is_history_checked()},
               {"lacks", saved->lacks},
               {"removed", saved->removed}});
  set_bytes(json, "file", saved->file);
  std::string text = fmt::format("saved {} new blocks in {}. The backup has {}", saved->new_blocks,
                                 escape(saved->file), history_backup_text(saved->backup, true));
  for (const std::string& name : saved->removed) text += "\nremoved " + name;
  for (const std::string& lack : saved->lacks) text += "\nINCOMPLETE: " + escape(lack);
  const ExitCode printed = print(options, json, text);
  return printed == ExitCode::ok && !is_complete ? ExitCode::other : printed;
}

Result<ExitCode> backup(const CommonOptions& options, const BackupArguments& arguments) {
  RETURN_IF_ERROR(check_not_terminal(arguments.file, "a backup"));
  const bool is_folder = arguments.rotation.keep > 0;
  if (is_folder) RETURN_IF_ERROR(prepare_backup_folder(arguments.file));
  ASSIGN_OR_RETURN(
      earlier, is_folder ? FileKind::empty : kind_of_earlier(arguments.file, arguments.history));
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(source, BackupSource::open(connection, arguments.keys));
  if (arguments.history) return back_up_history(options, arguments, source, earlier);
  ASSIGN_OR_RETURN(pages, source.fetch_state());
  ASSIGN_OR_RETURN(summary, write_backup(arguments.file, *pages));
  if (!source.is_current()) {
    return Error{ErrorCode::io,
                 fmt::format("saved {}, but {}", arguments.file, kMayLackLastWrites)};
  }
  tell_nodes_of_backup(connection);
  Json json = backup_json(summary, true);
  json["history_checked"] = source.is_history_checked();
  return print(options, json, "saved " + backup_text(summary, true));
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
  if (is_of_fronts(entry)) return true;
  return !entry.key.starts_with(kv::kStatePrefix) && entry.key != kv::kNodesKey;
}

// What a restore takes from either kind of backup.
struct RestoreSource {
  BackupSummary summary;
  std::function<Result<void>(const EntryVisitor&)> visit;
  std::optional<Revision> at;  // of the data, if it has a history
};

Result<RestoreSource> open_plain_backup(net::InputFile& file, const BackupArguments& arguments) {
  if (arguments.at) {
    return Error{ErrorCode::configuration,
                 file.name() + " has one moment only; --at needs a file of `backup --history`"};
  }
  const auto summary = check_backup(file, arguments.keys);
  if (!summary) return summary.error();
  const auto visit = [&file, checkpoint = summary->checkpoint](const EntryVisitor& each) {
    const auto rewound = file.rewind();
    const auto again = rewound ? read_backup(file, std::nullopt, each) : rewound.error();
    if (!again || again->checkpoint == checkpoint) return again ? Result<void>() : again.error();
    return Result<void>(
        Error{ErrorCode::unverified, file.name() + " was replaced during the restore"});
  };
  return RestoreSource{*summary, visit};
}

Result<RestoreSource> open_history_backup(net::InputFile& file, const BackupArguments& arguments) {
  const auto moment = moment_of("--at", arguments.at);
  const auto keys = moment ? keys_of(arguments.keys) : moment.error();
  auto state = keys ? state_in_backup(file, *keys, *moment) : keys.error();
  if (!state) return state.error();
  // New revisions must exceed all old ones, also those after the moment.
  BackupSummary summary{.checkpoint = state->backup.end.checkpoint,
                        .revision = state->backup.end.revision,
                        .origin = state->origin,
                        .leases = std::move(state->leases)};
  for (const kv::KeyRange& part : kv::KeyRange().visible_parts())
    summary.keys += state->tree.totals(part).keys;
  const auto visit = [tree = state->tree](const EntryVisitor& each) -> Result<void> {
    for (auto cursor = tree.seek({}); const auto entry = cursor.next();) {
      if (auto visited = each(*entry); !visited) return visited;
    }
    return {};
  };
  return RestoreSource{std::move(summary), visit, state->revision};
}

// Nothing changes before all of it is checked, so it is read twice.
Result<RestoreSource> open_backup(net::InputFile& file, FileKind kind,
                                  const BackupArguments& arguments) {
  if (kind == FileKind::backup) return open_plain_backup(file, arguments);
  if (kind == FileKind::history_backup) return open_history_backup(file, arguments);
  return invalid_backup(
      fmt::format("{} is {}, not a file of `paxledger backup`", file.name(), describe(kind)));
}

Result<ExitCode> restore(const CommonOptions& options, const BackupArguments& arguments) {
  const auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  if (auto unused = check_unused(**cluster); !unused) return unused.error();
  auto file = net::InputFile::open(arguments.file);
  const auto kept = file ? file->keep() : file.error();
  const auto start = kept ? file->peek(kFileStartBytes) : kept.error();
  if (!start) return start.error();
  const FileKind kind = kind_of_file(*start);
  if (kind == FileKind::etcd_snapshot) {
    if (!arguments.at && arguments.keys.empty())
      return restore_etcd_snapshot(options, (*cluster)->configuration(), *file,
                                   arguments.revisions);
    return Error{ErrorCode::configuration, "--at and --keys are not for a snapshot of etcd"};
  }
  const auto source = open_backup(*file, kind, arguments);
  if (!source) return source.error();
  const BackupSummary& summary = source->summary;
  std::uint64_t left_out = 0;
  const auto copy = [&](const EarlierData::Put& put) {
    return source->visit([&](const kv::Entry& entry) {
      const auto found = summary.leases.find(entry.lease);
      const auto lease =
          found == summary.leases.end() ? std::nullopt : std::optional(found->second);
      if (is_left_out(entry, lease)) return ++left_out, Result<void>();
      return is_restored(entry) ? put(entry, lease) : Result<void>();
    });
  };
  const auto name = found_cluster((*cluster)->configuration(),
                                  {.revision = summary.revision,
                                   .origin = summary.origin,
                                   .keys = summary.keys,
                                   .lower_revisions = arguments.revisions.may_be_lower,
                                   .copy = copy});
  if (!name) return name.error();
  const bool is_checked = !arguments.keys.empty();
  Json json = backup_json(summary, is_checked);
  json["cluster"] = *name;
  std::string what = backup_text(summary, is_checked);
  if (source->at) {
    json["at"] = source->at->value();
    what = fmt::format("{} keys as they were at revision {}, from a history {}", summary.keys,
                       source->at->value(), signatures_text(is_checked));
  }
  std::string text = fmt::format("restored {}. The new cluster {} is running", what, *name);
  mention_leased_keys(left_out, json, text);
  mention_accounts((*cluster)->configuration(), json, text);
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
  constexpr const char* kSignersHelp = "cluster.pub: a majority must have signed the data";
  const auto arguments = std::make_shared<BackupArguments>();
  Command& saving = line.add("backup", "Save all keys and users, with their proofs, to a file",
                             backup, arguments);
  saving.option("backup", arguments->file, "The file; - is standard output").output().required();
  add_keys_option(saving, arguments->keys, kSignersHelp);
  saving.option("--history", arguments->history,
                "Keep every change: add the new blocks to the file, or begin it");
  saving
      .option("--keep", arguments->rotation.keep,
              "Write into a folder instead, and keep this number of complete files there")
      .between(1, 100'000)
      .needs("--history");
  saving
      .option("--new-after", arguments->rotation.new_after,
              "Begin a new file in the folder when the newest has this age")
      .needs("--keep");
  saving.example("Save the present keys", "paxledger backup monday.backup");
  saving.example("Save every change, in a folder of four files",
                 "paxledger backup backups --history --keep 4");
  saving.synonyms = {"snapshot", "dump"};

  Command& command = line.add("restore", "Make a new cluster of a backup, or of a snapshot of etcd",
                              restore, arguments);
  command.option("backup", arguments->file, "The file; - is standard input").input().required();
  add_keys_option(command, arguments->keys, kSignersHelp);
  add_moment(command, "--at", arguments->at,
             "The point in time, in a file of `backup --history` [its end]");
  command.option("--lower-revisions", arguments->revisions.may_be_lower, kLowerRevisionsHelp);
  command.option(
      "--bump-revision", arguments->revisions.bump,
      "etcd went on after its snapshot: begin far above all revisions that it can have used");
  command.example("Fill the nodes of cluster.yaml, which have no data yet",
                  "paxledger restore monday.backup");
}

}  // namespace paxledger::cli
