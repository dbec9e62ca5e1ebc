#include "tools/cli/cluster/node_faults.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <csignal>
#include <functional>
#include <set>

#include "base/try.hpp"
#include "tools/cli/cluster/node_names.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/membership/lead.hpp"

namespace paxledger::cli {
namespace {

using local_cluster::LocalCluster;
using local_cluster::ProcessState;
using local_cluster::zeromq_front_kind;

constexpr const char* kOneNodeHelp = "An id, `leader`, `follower` or `random`";
constexpr Duration kFrontStartTimeout = std::chrono::seconds(60);

struct NodeAction {
  std::function<Result<void>(LocalCluster&, NodeId)> call;
  std::function<Result<void>(LocalCluster&)> call_front;
  bool needs_process = true;
};

std::function<Result<void>(LocalCluster&)> signal_front(int number) {
  return [number](LocalCluster& cluster) {
    return cluster.signal_companion(zeromq_front_kind(), number);
  };
}

Result<void> start_front(LocalCluster& cluster) {
  return cluster.start_companion(zeromq_front_kind(), kFrontStartTimeout);
}

// A fault always ends the process, whatever it holds.
Result<void> restart_front(LocalCluster& cluster) {
  return cluster.restart_companion(zeromq_front_kind(), kFrontStartTimeout,
                                   {.loss = local_cluster::DataLoss::accept, .is_forced = true});
}

// Acts on each node of a name.
Result<ExitCode> fault_nodes(const CommonOptions& options, const std::string& name,
                             const NodeAction& action) {
  ASSIGN_OR_RETURN(cluster, cluster_in_use(options));
  const local_cluster::NodeNames known = names_in(options, cluster->configuration());
  if (known.names_front(name)) {
    RETURN_IF_ERROR(action.call_front(*cluster));
    const auto state = local_cluster::to_string(cluster->companion_state(zeromq_front_kind()));
    return print(options, {{"zeromq", state}}, fmt::format("the ZeroMQ front is {}", state));
  }
  ASSIGN_OR_RETURN(named, known.resolve({name}));
  RETURN_IF_ERROR(check_named_here(cluster->configuration(), named));
  std::set<NodeId> nodes(named.front().nodes.begin(), named.front().nodes.end());
  // If all nodes are stopped, the action reports that.
  const auto is_stopped = [&](NodeId node) {
    return cluster->state_of(node) == ProcessState::stopped && !cluster->is_supervised(node);
  };
  if (action.needs_process && !std::ranges::all_of(nodes, is_stopped))
    std::erase_if(nodes, is_stopped);
  Json list = Json::array();
  std::vector<std::string> lines;
  for (const NodeId node : nodes) {
    RETURN_IF_ERROR(action.call(*cluster, node));
    const auto state = local_cluster::to_string(cluster->state_of(node));
    list.push_back({{"node", node.value()}, {"process", state}});
    lines.push_back(fmt::format("node {} is {}", node.value(), state));
  }
  Json json = list.front();
  json["nodes"] = std::move(list);
  return print(options, json, fmt::format("{}", fmt::join(lines, "\n")));
}

Result<void> start_or_resume(LocalCluster& cluster, NodeId node) {
  const bool is_paused = cluster.state_of(node) == ProcessState::paused;
  return is_paused ? cluster.resume(node) : cluster.start(node);
}

Result<ExitCode> fault_lead(const CommonOptions& options, Connection& connection,
                            const std::string& name) {
  ASSIGN_OR_RETURN(node, names_at(options, connection).resolve_single(name));
  return lead(options, connection, node.value());
}

struct WipeArguments {
  std::string node;
  bool yes = false;
};

Result<ExitCode> fault_wipe(const CommonOptions& options, Connection& connection,
                            const WipeArguments& arguments) {
  if (options.json() && !arguments.yes) {
    return Error{ErrorCode::configuration, "with JSON output, add --yes"};
  }
  ASSIGN_OR_RETURN(cluster, cluster_in_use(options));
  const config::Configuration& configuration = cluster->configuration();
  ASSIGN_OR_RETURN(node, names_at(options, connection).resolve_single(arguments.node));
  RETURN_IF_ERROR(local_cluster::check_node(configuration, node));
  const std::string folder = escape_message(configuration.node_directory(node).string());
  if (cluster->state_of(node) != ProcessState::stopped) {
    return Error{
        ErrorCode::bad_request,
        fmt::format("node {0} is running; first run `paxledger fault stop {0}`", node.value())};
  }
  if (!arguments.yes) {
    const char* const loss = configuration.nodes.size() == 1
                                 ? "There is no other node, so all data is lost."
                                 : "What no other node has is lost.";
    RETURN_IF_ERROR(confirm(fmt::format("This deletes {}. {}", folder, loss)));
  }
  RETURN_IF_ERROR(cluster->wipe(node));
  return print(options, {{"node", node.value()}, {"wiped", true}}, "deleted " + folder);
}

}  // namespace

void add_node_faults(CommandLine& line) {
  const auto node = std::make_shared<std::string>();
  const auto add = [&](const char* path, const char* summary,
                       const NodeAction& action) -> Command& {
    Command& command = line.add(path, summary, [=](const CommonOptions& options) {
      return fault_nodes(options, *node, action);
    });
    command.option("node", *node, std::string(kNodeHelp) + "; or `zeromq` for that front")
        .required();
    return command;
  };
  add("fault kill", "Kill a node, as `kill -9` does", {&LocalCluster::kill, signal_front(SIGKILL)})
      .example("Force an election", "paxledger fault kill leader");
  add("fault stop", "Stop a node in an orderly way", {&LocalCluster::halt, signal_front(SIGTERM)})
      .example("Stop node 3", "paxledger fault stop 3");
  add("fault start", "Start a node that does not run",
      {.call = start_or_resume, .call_front = start_front, .needs_process = false})
      .example("Bring node 3 back", "paxledger fault start 3");
  add("fault restart", "Start a node, after stopping it if it runs",
      {.call = &LocalCluster::restart, .call_front = restart_front, .needs_process = false})
      .example("Restart node 3", "paxledger fault restart 3");
  add("fault pause", "Pause a node: it keeps its connections, but does not answer",
      {&LocalCluster::pause, signal_front(SIGSTOP)})
      .example("Freeze node 3", "paxledger fault pause 3");
  add("fault resume", "Resume a paused node", {&LocalCluster::resume, signal_front(SIGCONT)})
      .example("Let node 3 continue", "paxledger fault resume 3");

  Command& leading = line.add("fault lead", "Let a node lead", fault_lead, node);
  leading.option("node", *node, kOneNodeHelp).required();
  leading.example("Move the lead to another node", "paxledger fault lead follower");

  const auto wiped = std::make_shared<WipeArguments>();
  Command& wipe =
      line.add("fault wipe", "Delete the data of a stopped node, as if its disk was lost",
               fault_wipe, wiped);
  wipe.option("node", wiped->node, "Its id").required();
  wipe.option("-y,--yes", wiped->yes, "Do not ask");
  wipe.example("Replace the disk of node 3",
               "paxledger fault stop 3 && paxledger fault wipe 3 --yes && paxledger fault start 3");
}

}  // namespace paxledger::cli
