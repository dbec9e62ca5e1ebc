// upgrade: converts the data directories of an older format (docs/guide/upgrade.md).
#include "tools/cli/cluster/upgrade_command.hpp"

#include <fmt/format.h>

#include <memory>

#include "base/try.hpp"
#include "old_data/upgrade.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

using UpgradeOutcome = old_data::UpgradeReport::Outcome;

old_data::UpgradeOptions upgrade_options(const config::Configuration& configuration) {
  return {.data_dir = configuration.data_dir,
          .cluster = configuration.cluster,
          .nodes = configuration.node_ids(),
          .log_segment_bytes = configuration.service.log_segment_bytes,
          .block_file_bytes = configuration.service.block_file_bytes,
          .progress = show_progress};
}

Result<old_data::UpgradeReport> run_upgrade(const config::Configuration& configuration,
                                            bool accepts_loss) {
  auto options = upgrade_options(configuration);
  options.accepts_loss = accepts_loss;
  if (configuration.nodes_here() != options.nodes && old_data::is_upgrade_due(options)) {
    return Error{ErrorCode::configuration,
                 "the upgrade needs all nodes on this machine; use the cluster.yaml that they ran "
                 "with"};
  }
  auto done = old_data::upgrade(options);
  if (!done) return Error{done.error().code, "cannot upgrade: " + done.error().message};
  for (const std::string& warning : done->warnings) say("warning: " + warning);
  if (!done->renamed_prefix.empty()) {
    say(
        fmt::format("warning: the prefix \\xffpaxledger/ is reserved, so its keys begin with {} "
                    "instead",
                    printable(done->renamed_prefix)));
  }
  return done;
}

std::string upgrade_text(const old_data::UpgradeReport& done) {
  if (done.outcome == UpgradeOutcome::not_needed) return "no data needs an upgrade";
  const std::string kept = "the old chain is in " + escape_message(done.history);
  if (done.outcome == UpgradeOutcome::completed) return "completed the upgrade; " + kept;
  return fmt::format("upgraded {} keys of {} blocks, up to revision {}; {}", done.keys,
                     done.height.value(), done.revision.value(), kept);
}

Result<ExitCode> upgrade(const CommonOptions& options, bool accepts_loss) {
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  ASSIGN_OR_RETURN(done, run_upgrade(cluster->configuration(), accepts_loss));
  Json json{{"upgraded", done.outcome != UpgradeOutcome::not_needed}};
  if (done.outcome != UpgradeOutcome::not_needed) json["history"] = done.history;
  if (done.outcome == UpgradeOutcome::upgraded) {
    json["height"] = done.height.value();
    json["head"] = done.head.hex();
    json["blocks_from_logs"] = done.blocks_from_logs;
    json["keys"] = done.keys;
    json["revision"] = done.revision.value();
    json["warnings"] = done.warnings;
    if (!done.renamed_prefix.empty()) set_bytes(json, "renamed_prefix", done.renamed_prefix);
  }
  return print(options, json, upgrade_text(done));
}

}  // namespace

Result<void> upgrade_if_due(const config::Configuration& configuration) {
  if (!old_data::is_upgrade_due(upgrade_options(configuration))) return {};
  ASSIGN_OR_RETURN(done, run_upgrade(configuration, false));
  end_progress();
  say(upgrade_text(done));
  return {};
}

Result<void> check_upgraded(const config::Configuration& configuration) {
  if (!old_data::is_upgrade_due(upgrade_options(configuration))) return {};
  return Error{ErrorCode::configuration,
               "the data has the format of an older release; convert it with `paxledger upgrade`. "
               "If a majority of the nodes is lost, add --accept-data-loss"};
}

void add_upgrade_command(CommandLine& line) {
  const auto accepts_loss = std::make_shared<bool>(false);
  Command& command = line.add("upgrade", "Convert the data of an older release; `up` does that too",
                              upgrade, accepts_loss);
  command.option("--accept-data-loss", *accepts_loss,
                 "Continue without the logs of a majority, which may hold the last writes");
  command.example("Convert the data of stopped nodes, if they need it", "paxledger upgrade");
}

}  // namespace paxledger::cli
