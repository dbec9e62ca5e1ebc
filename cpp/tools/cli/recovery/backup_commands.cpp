// backup and restore. The module `backup` does the work, and this file prints its results.
#include "tools/cli/recovery/backup_commands.hpp"

#include <fmt/format.h>

#include <memory>

#include "base/try.hpp"
#include "cmdline/terminal/cluster_options.hpp"
#include "operations/backup/files/file_kind.hpp"
#include "operations/backup/restore/etcd_snapshot.hpp"
#include "operations/backup/restore/restore_backup.hpp"
#include "operations/backup/save/save_backup.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/membership/owners.hpp"

namespace paxledger::cli {
namespace {

struct BackupArguments {
  std::string file;
  std::string keys;  // a cluster.pub, or empty
  bool history = false;
  backup::Rotation rotation;
  std::optional<std::string> at;
  backup::RestoreChoice choice;
  bool bumps_revision = false;  // names the default
};

const char* signatures_text(bool are_checked) {
  return are_checked ? "signed by a majority"
                     : "whose signatures were NOT checked (--keys does that)";
}

Json history_backup_json(const backup::HistoryBackup& history, bool signatures_checked) {
  return {{"ok", true},
          {"first_block", history.first_block().value()},
          {"first_revision", history.start_revision.value()},
          {"history_revision", history.history_revision().value()},
          {"revision", history.end.revision.value()},
          {"height", history.end.checkpoint.height.value()},
          {"state", history.end.checkpoint.state.hex()},
          {"signatures_checked", signatures_checked}};
}

std::string history_backup_text(const backup::HistoryBackup& history, bool signatures_checked) {
  std::string text =
      fmt::format("every moment from revision {} to {}, at checkpoint {}, {}",
                  history.start_revision.value(), history.end.revision.value(),
                  history.end.checkpoint.height.value(), signatures_text(signatures_checked));
  for (const auto& [since, until] : history.kept) {
    text += fmt::format(". For `history` and `diff`, it also has the revisions {} to {}",
                        since.value(), until.value());
  }
  return text;
}

Json backup_json(const backup::BackupSummary& summary, bool signatures_checked) {
  return {{"ok", true},
          {"keys", summary.keys},
          {"messages", summary.messages.found},
          {"revision", summary.revision.value()},
          {"height", summary.checkpoint.height.value()},
          {"state", summary.checkpoint.state.hex()},
          {"signatures_checked", signatures_checked}};
}

std::string backup_text(const backup::BackupSummary& summary, bool signatures_checked) {
  return fmt::format("{} at checkpoint {}, {}", amount_text(summary.keys, summary.messages),
                     summary.checkpoint.height.value(), signatures_text(signatures_checked));
}

Result<ExitCode> print_saved_state(const CommonOptions& options, const backup::SavedBackup& saved) {
  if (!saved.is_complete()) {
    return Error{ErrorCode::io, fmt::format("saved {}, but {}", saved.file, saved.lacks.front())};
  }
  Json json = backup_json(*saved.state, true);
  json["history_checked"] = saved.is_history_checked;
  return print(options, json, "saved " + backup_text(*saved.state, true));
}

ExitCode print_saved_history(const CommonOptions& options, const backup::SavedBackup& saved) {
  Json json = history_backup_json(*saved.history, true);
  json.update({{"ok", saved.is_complete()},
               {"new_blocks", saved.new_blocks},
               {"history_checked", saved.is_history_checked},
               {"lacks", saved.lacks},
               {"removed", saved.removed}});
  set_bytes(json, "file", saved.file);
  std::string text = fmt::format("saved {} new blocks in {}. The backup has {}", saved.new_blocks,
                                 escape(saved.file), history_backup_text(*saved.history, true));
  for (const std::string& name : saved.removed) text += "\nremoved " + name;
  for (const std::string& lack : saved.lacks) text += "\nINCOMPLETE: " + escape(lack);
  const ExitCode printed = print(options, json, text);
  return printed == ExitCode::ok && !saved.is_complete() ? ExitCode::other : printed;
}

// Scripts get the last good moment as members of the error.
ExitCode report_damage(CommonOptions options, const backup::HistoryBackup& history) {
  options.amend = [&history](Json& json) {
    json["last_good_revision"] = history.end.revision.value();
    if (history.end_time == Timestamp(0)) return;
    json["last_good_time"] = format_time(history.end_time.microseconds());
  };
  return report(options, history.check_intact().error());
}

Result<void> check_has_messages(const backup::MessageCensus& messages, bool signatures_checked) {
  if (messages.is_complete()) return {};
  return backup::invalid_backup(fmt::format(
      "it lacks {}{}. `restore --accept-data-loss` restores the rest", messages.missing_text(),
      signatures_checked ? ", or no majority has signed them" : ""));
}

Result<ExitCode> run_backup(const CommonOptions& options, const BackupArguments& arguments) {
  const backup::BackupRequest request{arguments.file, arguments.history, arguments.rotation};
  ASSIGN_OR_RETURN(destination, backup::prepare_destination(request));
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(verifier, connection.verifier(arguments.keys));
  backup::Nodes nodes{.client = *connection.client, .status_timeout = connection.status_timeout};
  for (std::size_t endpoint = 0; endpoint < nodes.client.options().endpoints.size(); ++endpoint) {
    nodes.names.push_back(connection.name(endpoint));
  }
  ASSIGN_OR_RETURN(saved, backup::save_backup(nodes, verifier, destination, backup_observer()));
  if (saved.history) return print_saved_history(options, saved);
  return print_saved_state(options, saved);
}

Result<ExitCode> restore_from_snapshot(const CommonOptions& options,
                                       const BackupArguments& arguments,
                                       const config::Configuration& configuration,
                                       os::InputFile& file) {
  if (arguments.at || !arguments.keys.empty()) {
    return Error{ErrorCode::configuration, "--at and --keys are not for a snapshot of etcd"};
  }
  ASSIGN_OR_RETURN(restored, backup::restore_etcd_snapshot(configuration, file, arguments.choice,
                                                           backup_observer()));
  Json json{{"ok", true},
            {"cluster", restored.cluster},
            {"keys", restored.keys},
            {"revision", restored.revision.value()}};
  std::string text;
  if (restored.is_from_front) {
    text = fmt::format(
        "restored {} keys of a front's snapshot, under new revisions. The new cluster {} is "
        "running",
        restored.keys, restored.cluster);
  } else {
    json["leases"] = restored.leases;
    json["users"] = restored.users;
    json["roles"] = restored.roles;
    text = fmt::format(
        "restored {} keys, {} leases, {} users and {} roles of etcd. The new cluster {} is "
        "running, at revision {}",
        restored.keys, restored.leases, restored.users, restored.roles, restored.cluster,
        restored.revision.value());
  }
  mention_leased_keys(restored.leased_keys_left_out, json, text);
  mention_accounts(configuration, json, text);
  return print(options, json, text);
}

Result<backup::RestoreSource> open_backup(os::InputFile& file, backup::FileKind kind,
                                          const BackupArguments& arguments) {
  const bool has_history = kind == backup::FileKind::history_backup;
  if (!has_history && kind != backup::FileKind::backup) {
    return backup::invalid_backup(fmt::format("{} is {}, not a file of `paxledger backup`",
                                              file.name(), backup::describe(kind)));
  }
  if (arguments.choice.keeps_revision) {
    return Error{ErrorCode::configuration, "--keep-revision is only for a snapshot of etcd"};
  }
  if (!has_history && arguments.at) {
    return Error{ErrorCode::configuration,
                 file.name() + " has one moment only; --at needs a file of `backup --history`"};
  }
  ASSIGN_OR_RETURN(moment, moment_of("--at", arguments.at));
  ASSIGN_OR_RETURN(keys, backup::read_optional_keys(arguments.keys));
  if (has_history) return backup::open_history_backup(file, keys, moment, backup_observer());
  return backup::open_plain_backup(file, keys, backup_observer());
}

Result<ExitCode> run_restore(const CommonOptions& options, const BackupArguments& arguments) {
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  const config::Configuration& configuration = cluster->configuration();
  if (const auto unused = backup::check_unused(*cluster); !unused) {
    const ExitCode code = report(options, unused.error());
    if (unused.error().code == ErrorCode::bad_request) {
      say(
          fmt::format("To keep this cluster instead, and bring back only some keys, {}run "
                      "`paxledger undo --prefix P --backup FILE`",
                      cluster->is_running() ? "" : "start it if it is stopped, and "));
    }
    return code;
  }
  ASSIGN_OR_RETURN(file, os::InputFile::open(arguments.file));
  RETURN_IF_ERROR(file.keep());
  ASSIGN_OR_RETURN(start, file.peek(backup::kFileStartBytes));
  const backup::FileKind kind = backup::kind_of_file(start);
  if (backup::may_be_etcd_snapshot(kind)) {
    return restore_from_snapshot(options, arguments, configuration, file);
  }
  ASSIGN_OR_RETURN(source, open_backup(file, kind, arguments));
  ASSIGN_OR_RETURN(
      restored, backup::restore_backup(configuration, source, arguments.choice, backup_observer()));

  const bool is_checked = !arguments.keys.empty();
  Json json = backup_json(source.summary, is_checked);
  json["cluster"] = restored.cluster;
  std::string what = backup_text(source.summary, is_checked);
  if (source.at) {
    json["at"] = source.at->value();
    what = fmt::format("{} as they were at revision {}, from a history {}",
                       amount_text(source.summary.keys, source.summary.messages),
                       source.at->value(), signatures_text(is_checked));
  }
  std::string text =
      fmt::format("restored {}. The new cluster {} is running", what, restored.cluster);
  mention_missing_messages(source.summary.messages, json, text);
  mention_leased_keys(restored.leased_keys_left_out, json, text);
  mention_accounts(configuration, json, text);
  return print(options, json, text);
}

}  // namespace

backup::Observer backup_observer() {
  return {.note = say, .progress = show_progress};
}

std::string amount_text(std::uint64_t keys, const backup::MessageCensus& messages) {
  if (messages.found == 0) return fmt::format("{} keys", keys);
  return fmt::format("{} keys and {} message{}", keys, messages.found,
                     messages.found == 1 ? "" : "s");
}

void mention_missing_messages(const backup::MessageCensus& messages, Json& json,
                              std::string& text) {
  if (messages.is_complete()) return;
  json["messages_lost"] = messages.missing_count();
  text += ". LOST: " + messages.missing_text();
}

void mention_leased_keys(std::uint64_t count, Json& json, std::string& text) {
  if (count == 0) return;
  json["leased_keys_left_out"] = count;
  text += fmt::format(
      ". All leases have ended, so {} left out",
      count == 1 ? "the key that had one is" : fmt::format("the {} keys that had one are", count));
}

Result<ExitCode> verify_backup(const CommonOptions& options, os::InputFile& file,
                               const std::string& keys_file) {
  ASSIGN_OR_RETURN(keys, backup::read_optional_keys(keys_file));
  ASSIGN_OR_RETURN(summary, backup::read_backup(file, keys, backup_observer()));
  RETURN_IF_ERROR(check_has_messages(summary.messages, keys.has_value()));
  return print(options, backup_json(summary, keys.has_value()),
               "a complete backup of " + backup_text(summary, keys.has_value()));
}

Result<ExitCode> verify_history_backup(const CommonOptions& options, os::InputFile& file,
                                       const std::string& keys_file) {
  ASSIGN_OR_RETURN(keys, backup::read_optional_keys(keys_file));
  ASSIGN_OR_RETURN(history, backup::read_intact_part(file, keys, backup_observer()));
  if (history.damage) return report_damage(options, history);
  RETURN_IF_ERROR(check_has_messages(history.messages, keys.has_value()));
  return print(options, history_backup_json(history, keys.has_value()),
               "a complete backup of " + history_backup_text(history, keys.has_value()));
}

Result<backup::BackupAnswer> ask_backup(const CommonOptions& options, const std::string& path,
                                        const std::string& keys_file, const kv::DiffQuery& query) {
  ASSIGN_OR_RETURN(keys, backup::read_optional_keys(keys_file));
  ASSIGN_OR_RETURN(file, os::InputFile::open(path));
  RETURN_IF_ERROR(file.keep());
  const auto name_node = [&options](const std::string& user) -> std::string {
    if (terminal::is_piped(options)) return user;
    const auto configuration = terminal::read_configuration(options);
    return configuration ? configuration->user_name(user) : user;
  };
  return backup::query_backup(file, keys, query, backup_observer(), name_node);
}

void add_backup_commands(CommandLine& line) {
  constexpr const char* kSignersHelp = "cluster.pub: a majority must have signed the data";
  const auto arguments = std::make_shared<BackupArguments>();
  Command& saving = line.add("backup", "Save all keys, messages and users, with proofs, to a file",
                             run_backup, arguments);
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
                              run_restore, arguments);
  command.option("backup", arguments->file, "The file; - is standard input").input().required();
  add_keys_option(command, arguments->keys, kSignersHelp);
  add_moment(command, "--at", arguments->at,
             "The point in time, in a file of `backup --history` [its end]");
  command.option("--lower-revisions", arguments->choice.lower_revisions, kLowerRevisionsHelp);
  command.option("--bump-revision", arguments->bumps_revision,
                 "Begin far above all revisions that etcd can have used, which is the default");
  command
      .option("--keep-revision", arguments->choice.keeps_revision,
              "etcd's writers were stopped before its snapshot: continue at that revision")
      .excludes({"--bump-revision"});
  command.option("--accept-data-loss", arguments->choice.accepts_loss, kAcceptLossHelp);
  command.option("--insecure", arguments->choice.is_insecure,
                 "Restore a secured cluster's data, or etcd's passwords, into an unsecured one");
  command.example("Fill the nodes of cluster.yaml, which have no data yet",
                  "paxledger restore monday.backup");
}

}  // namespace paxledger::cli
