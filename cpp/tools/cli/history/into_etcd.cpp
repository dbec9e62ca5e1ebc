#include "tools/cli/history/into_etcd.hpp"

#include <fmt/format.h>

#include <utility>

#include "cmdline/terminal/cluster_options.hpp"
#include "operations/backup/replay/backup_keys.hpp"
#include "tools/cli/mirror/etcd_options.hpp"
#include "tools/cli/recovery/backup_commands.hpp"

namespace paxledger::cli {

void add_into_etcd_options(Command& command, undo::Options& options) {
  command.option("--into-etcd", options.is_on, "Write into the mirrored etcd, or that of --from");
  add_etcd_options(command, options.access);
  command.option("--etcd-max-txn-ops", options.operations_max, "The option --max-txn-ops of etcd")
      .between(1, 8192);
  command
      .option("--etcd-quota", options.quota_bytes,
              "The option --quota-backend-bytes of etcd [as etcd reports it]")
      .in_bytes()
      .default_text.clear();
  command.option("--mirror-wait", options.mirror_wait_max,
                 "How long to wait for a mirror that is behind");
  for (const char* name :
       {"--from", "--etcd-cacert", "--etcd-cert", "--etcd-key", "--etcd-user",
        "--etcd-password-file", "--etcd-max-txn-ops", "--etcd-quota", "--mirror-wait"}) {
    command.option_named(name).needs("--into-etcd");
  }
}

arguments::Option& add_force_option(Command& command, undo::Options& options) {
  return command
      .option("--force", options.is_forced,
              "Write into an etcd that was restored; with --backup, into another Kubernetes")
      .needs("--into-etcd");
}

bool needs_cluster(const CommonOptions& common, const undo::Options& options,
                   const std::string& backup) {
  if (!options.is_on || backup.empty()) return true;
  const bool names_cluster = !common.file.empty() || !common.endpoints.empty();
  return options.access.endpoints.empty() && (names_cluster || find_cluster(common).ok());
}

Result<std::shared_ptr<undo::Planner>> open_planner(const Connection& connection,
                                                    const undo::Options& options,
                                                    const std::string& backup, std::string own_key,
                                                    const std::stop_token& stop) {
  const undo::Destination::Setup setup{connection.client.get(), connection.configuration, options,
                                       options.is_forced && backup.empty()};
  ASSIGN_OR_RETURN(planner, undo::Planner::open(setup, std::move(own_key), stop));
  if (!connection.client) say("the target is " + planner->destination().etcd_text());
  return planner;
}

undo::ReadBackup backup_reader(const std::string& file, const std::string& keys_file,
                               const kv::Moment& moment) {
  return [=](const kv::KeyRange& range, const undo::KeyTest& selects) -> Result<undo::SavedKeys> {
    ASSIGN_OR_RETURN(found, backup::read_backup_keys({file, keys_file, moment, range, selects},
                                                     backup_observer()));
    end_progress();
    return undo::SavedKeys{found.revision, std::move(found.items)};
  };
}

std::vector<std::string> warnings_to_show(const undo::Remarks& plan, bool is_dry_run) {
  std::vector<std::string> warnings = plan.warnings;
  if (is_dry_run && plan.lack_of_room) warnings.push_back(plan.lack_of_room->message);
  return warnings;
}

void warn_of_alarm(const undo::Destination& destination, Json& json) {
  const std::optional<std::string> warning = destination.alarm_warning();
  if (!warning) return;
  say("warning: " + *warning);
  json["warnings"].push_back(*warning);
}

std::string destination_sentence(const undo::Destination& destination) {
  if (!destination.check_writable()) return " This is a mirror, so writing needs --into-etcd.";
  const std::string target = destination.etcd_text();
  return target.empty() ? "" : fmt::format(" The target is {}.", escape(target));
}

}  // namespace paxledger::cli
