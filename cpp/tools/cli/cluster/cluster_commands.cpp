// up, down, restart and queue.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <iostream>

#include "base/text.hpp"
#include "base/try.hpp"
#include "network/config/history_line.hpp"
#include "network/config/quantities.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"
#include "operations/local_cluster/start_plan.hpp"
#include "operations/local_cluster/voters.hpp"
#include "tools/cli/cluster/bus_status.hpp"
#include "tools/cli/cluster/first_configuration.hpp"
#include "tools/cli/cluster/front_access.hpp"
#include "tools/cli/cluster/status_command.hpp"
#include "tools/cli/cluster/upgrade_command.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/history/block_view.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

std::string what_to_try(const CommonOptions& options) {
  const std::string file = options.file.empty() ? "" : " -f " + shell_word(options.file);
  return fmt::format(
      "\nTry:\n"
      "  paxledger{0} put greeting hello\n"
      "  paxledger{0} get greeting\n"
      "  paxledger{0} status\n"
      "  paxledger{0} console    # watch it in a browser, and break it\n"
      "  paxledger notebooks  # the course\n"
      "  paxledger{0} down       # stop it; the data stays",
      file);
}

// Returns what the summary of `up` says about nodes of this machine that run without a vote.
std::string votes_text(const std::vector<NodeId>& spare) {
  if (spare.empty()) return "";
  return fmt::format(", but {} {} not vote", local_cluster::names(spare),
                     spare.size() == 1 ? "does" : "do");
}

struct UpArguments {
  Duration wait = std::chrono::seconds(60);
  bool is_new = false;
  std::optional<std::uint32_t> nodes;  // If set, the configuration may be written.
  bool is_secure = false;
};

Result<ExitCode> up(const CommonOptions& options, const UpArguments& arguments) {
  bool wrote = false;
  if (arguments.nodes && options.endpoints.empty()) {
    const std::string settings =
        std::string(config::kHistoryLine) +
        "fault_injection: true  # allows `paxledger fault`; remove it where data matters\n";
    ASSIGN_OR_RETURN(is_written, write_local_configuration(options, *arguments.nodes,
                                                           arguments.is_secure, settings));
    wrote = is_written;
  }
  if (wrote) say("wrote " + (options.file.empty() ? "cluster.yaml" : options.file));
  ASSIGN_OR_RETURN(cluster, local_cluster(options, arguments.is_new || wrote));
  const auto& configuration = cluster->configuration();
  for (const auto& warning : configuration.warnings)
    std::cerr << "warning: " << warning.text << "\n";
  RETURN_IF_ERROR(upgrade_if_due(configuration));
  RETURN_IF_ERROR(cluster->up(arguments.wait));
  Json nodes = Json::array();
  std::size_t running = 0;
  const client::NodeStatus status = cluster->newest_status();
  std::vector<NodeId> spare;
  for (const auto& process : cluster->processes()) {
    const auto* entry = configuration.find(process.node);
    const local_cluster::ProcessState state = cluster->state_of(process.node);
    running += state == local_cluster::ProcessState::running ? 1 : 0;
    nodes.push_back({{"node", process.node.value()},
                     {"process", local_cluster::to_string(state)},
                     {"pid", process.pid},
                     {"client", entry->client.tcp()},
                     {"http", entry->http.http()}});
    if (status.is_serving()) {
      nodes.back()["votes"] = status.has_voter(process.node.value());
      if (!status.has_voter(process.node.value())) spare.push_back(process.node);
    }
    const std::string url = local_cluster::etcd_url(configuration, process.node);
    if (!url.empty()) nodes.back()["etcd"] = url;
  }
  const auto urls = local_cluster::etcd_urls(configuration);
  std::string fronts =
      urls.empty() ? "" : fmt::format("\netcd endpoints: {}", fmt::join(urls, ","));
  fronts += report_front_access(configuration) + entry_lines(configuration);
  return print(options, {{"nodes", nodes}},
               fmt::format("cluster {} is running: {} of {} nodes{}{}; data and logs are in {}{}{}",
                           escape(configuration.cluster), running, nodes.size(),
                           nodes.size() < configuration.nodes.size() ? " on this machine" : "",
                           votes_text(spare), escape_message(configuration.data_dir.string()),
                           fronts, wrote ? what_to_try(options) : ""));
}

local_cluster::DataLoss data_loss(bool is_accepted) {
  return is_accepted ? local_cluster::DataLoss::accept : local_cluster::DataLoss::refuse;
}

Result<ExitCode> down(const CommonOptions& options, bool accepts_loss) {
  ASSIGN_OR_RETURN(cluster, cluster_to_stop(options));
  ASSIGN_OR_RETURN(stopped, cluster->down(data_loss(accepts_loss)));
  return print(options, {{"stopped", stopped}},
               fmt::format("stopped {} node{}", stopped, stopped == 1 ? "" : "s"));
}

struct RestartArguments {
  Duration wait = std::chrono::seconds(60);
  bool is_only_zeromq = false;
  bool accepts_loss = false;
  bool is_forced = false;
};

Result<ExitCode> restart(const CommonOptions& options, const RestartArguments& arguments) {
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  const local_cluster::RestartOptions how{data_loss(arguments.accepts_loss), arguments.is_forced};
  for (const auto& warning : cluster->configuration().warnings) {
    std::cerr << "warning: " << warning.text << "\n";
  }
  RETURN_IF_ERROR(check_upgraded(cluster->configuration()));
  if (arguments.is_only_zeromq) {
    RETURN_IF_ERROR(
        cluster->restart_companion(local_cluster::zeromq_front_kind(), arguments.wait, how));
    return print(options, {{"restarted", 0}},
                 "restarted no node" + entry_lines(cluster->configuration()));
  }
  RETURN_IF_ERROR(cluster->restart_all(arguments.wait, how));
  const std::size_t nodes = cluster->processes().size();
  const std::string fronts = report_front_access(cluster->configuration());
  return print(options, {{"restarted", nodes}},
               fmt::format("restarted {} node{}{}", nodes, nodes == 1 ? "" : "s", fronts));
}

Result<ExitCode> queue(const CommonOptions& options, Connection& connection,
                       const std::optional<std::uint32_t>& node) {
  ASSIGN_OR_RETURN(endpoints, connection.select(node));
  const auto answers = connection.ask("queue", endpoints);
  Rows rows = {{"NODE", "STAGE", "SLOT", "SESSION", "SEQUENCE", "WHAT"}};
  Json nodes = Json::array();
  bool complete = true;
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    const std::string name = connection.name(endpoints[i]);
    Json& each = nodes.emplace_back(connection.identity(endpoints[i]));
    if (!answers[i].ok()) {
      complete = false;
      each["error"] = no_answer_reason(answers[i].error());
      rows.push_back({name, no_answer_reason(answers[i].error()), "", "", "", ""});
      continue;
    }
    each["items"] = parse(answers[i].value.view()).value("items", Json::array());
    for (Json& item : each["items"]) {
      const auto number = [&](const char* member) {
        return get_or(item, member, std::uint64_t{0});
      };
      item["session"] = kv::session_text(SessionId(number("session")));
      rows.push_back({name, get_or(item, "stage", std::string()), std::to_string(number("slot")),
                      item["session"], std::to_string(number("sequence")),
                      escape_message(get_or(item, "what", std::string()))});
    }
  }
  print(options, {{"nodes", nodes}}, rows.size() == 1 ? "queue is empty" : format_table(rows));
  return complete ? ExitCode::ok : ExitCode::other;
}

// Users who have read of `paxledgerd --log-level trace` try that option here.
void refuse_log_level(Command& command) {
  command.option("--log-level", "").shown_as("LEVEL").hidden().check([](const std::string&) {
    return std::string(
        "only `paxledgerd` has this option. `paxledger trace` prints the messages of the running "
        "nodes, without a restart");
  });
}

}  // namespace

void add_cluster_commands(CommandLine& line) {
  const auto arguments = std::make_shared<UpArguments>();
  Command& starting = line.add(
      "up", "Start the nodes of cluster.yaml, and wait until they are ready", up, arguments);
  starting
      .option("--nodes", arguments->nodes,
              "If there is no cluster.yaml, write one with this number of nodes")
      .between(1, 9);
  starting
      .option("--secure", arguments->is_secure,
              "Encrypt and authenticate all connections, which users need")
      .needs("--nodes");
  starting.option("--wait", arguments->wait, "How long to wait");
  starting.option("--new", arguments->is_new,
                  "Without data, begin an empty cluster: after its data was deleted, or at the "
                  "first start of a secured one");
  starting.example("Create a cluster in this folder", "paxledger up --nodes 3 --secure");
  starting.example("Start the nodes that do not run", "paxledger up");
  starting.synonyms = {"start"};
  refuse_log_level(starting);

  const auto accepts_loss = std::make_shared<bool>(false);
  Command& stopping =
      line.add("down", "Stop the nodes of cluster.yaml; the data stays", down, accepts_loss);
  stopping.option(
      "--accept-data-loss", *accepts_loss,
      "Also end nodes whose files were deleted, and a ZeroMQ front with the only copy of messages");
  stopping.example("Stop the cluster of this folder", "paxledger down");
  stopping.synonyms = {"stop"};

  const auto how = std::make_shared<RestartArguments>();
  Command& restarting = line.add(
      "restart", "Restart the nodes one after another; the cluster serves meanwhile", restart, how);
  restarting.flag("--rolling", "One after another, which is the default");
  restarting.option("--wait", how->wait, "How long to wait for each node");
  restarting.option("--only-zeromq", how->is_only_zeromq,
                    "Only reload the ZeroMQ front, as after an edit of its entries");
  restarting.option("--force", how->is_forced,
                    "Give the ZeroMQ front a new process, even if a reload would do");
  restarting.option("--accept-data-loss", how->accepts_loss,
                    "End the ZeroMQ front even if it has the only copy of messages");
  restarting.example("Apply a change of cluster.yaml", "paxledger restart");
  refuse_log_level(restarting);

  add_status_command(line);

  const auto node = std::make_shared<std::optional<std::uint32_t>>();
  Command& waiting = line.add("queue", "Show the requests that wait to be decided", queue, node);
  waiting.option("--node", *node, "Only this node");
  waiting.example("See what node 1 waits for", "paxledger queue --node 1");
}

}  // namespace paxledger::cli
