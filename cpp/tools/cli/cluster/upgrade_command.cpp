// upgrade: converts the data directories of an older format, or lets the cluster version rise in
// spite of old clients (docs/guide/upgrade.md).
#include "tools/cli/cluster/upgrade_command.hpp"

#include <fmt/format.h>

#include <chrono>
#include <memory>
#include <thread>

#include "base/try.hpp"
#include "core/kv/commands/operation.hpp"
#include "old_data/upgrade.hpp"
#include "operations/health/health.hpp"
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

// Tells each node to ignore its old clients. One that runs an older program refuses that.
Result<void> insist_on_version(Connection& connection) {
  ASSIGN_OR_RETURN(endpoints, connection.select(std::nullopt));
  const std::vector<client::Outcome> answers = connection.ask("upgrade", endpoints);
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (answers[i].ok()) continue;
    const Error error = answers[i].error();
    const bool is_old = error.code == ErrorCode::bad_request;
    return Error{error.code,
                 fmt::format("{} {}; the version rises only once all nodes run this release",
                             connection.name(endpoints[i]),
                             is_old ? "runs an older program" : "fails: " + error.message)};
  }
  return {};
}

Result<ExitCode> raise_version(const CommonOptions& options) {
  constexpr auto kRiseTimeout = std::chrono::seconds(10);
  ASSIGN_OR_RETURN(connection, connect(options));
  RETURN_IF_ERROR(insist_on_version(connection));
  const auto until = std::chrono::steady_clock::now() + kRiseTimeout;
  for (;;) {
    const health::Health found = health::assess(admin::node_status(connection));
    if (found.cluster_version >= kv::kVersionMax.value())
      return print(options, Json{{"cluster_version", found.cluster_version}}, found.version_text);
    if (std::chrono::steady_clock::now() >= until)
      return Error{ErrorCode::timeout, "the version has not risen. " + found.version_text};
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

struct UpgradeArguments {
  bool accepts_loss = false;
  bool is_now = false;
};

Result<ExitCode> upgrade(const CommonOptions& options, const UpgradeArguments& arguments) {
  const auto [accepts_loss, is_now] = arguments;
  if (is_now && accepts_loss) {
    return Error{ErrorCode::configuration,
                 "--now is for running nodes, and --accept-data-loss for stopped ones; give one"};
  }
  if (is_now) return raise_version(options);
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
  const auto arguments = std::make_shared<UpgradeArguments>();
  Command& command = line.add("upgrade", "Convert the data of an older release; `up` does that too",
                              upgrade, arguments);
  command.option("--accept-data-loss", arguments->accepts_loss,
                 "Continue without the logs of a majority, which may hold the last writes");
  command.option("--now", arguments->is_now,
                 "Raise the version of a running cluster although clients of 0.6.0 use its topics");
  command.example("Convert the data of stopped nodes, if they need it", "paxledger upgrade");
  command.example("Do not wait for old clients, whose members and subscribers then get an error",
                  "paxledger upgrade --now");
}

}  // namespace paxledger::cli
