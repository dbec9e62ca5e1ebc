// fault: disturbs links, lists the faults, and heals them.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/try.hpp"
#include "network/config/quantities.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"
#include "operations/local_cluster/fault_words.hpp"
#include "operations/local_cluster/start_plan.hpp"
#include "tools/cli/cluster/node_faults.hpp"
#include "tools/cli/cluster/node_names.hpp"
#include "tools/cli/cluster/status_command.hpp"
#include "tools/cli/commands.hpp"

namespace paxledger::cli {
namespace {

using std::chrono::steady_clock;

constexpr auto kPollInterval = std::chrono::milliseconds(50);

// The words of a fault of links, which the parser of local_cluster reads. Absent ones are empty.
struct LinkArguments {
  arguments::Words groups;  // of `partition`
  std::string a;
  std::string b;
  std::string amount;
  bool one_way = false;
  std::string direction;  // the value of --one-way in `isolate`
  std::string jitter;
  std::string above;
};

local_cluster::FaultWords words_of_link(const std::string& name, const LinkArguments& link) {
  local_cluster::FaultWords words{name, link.groups, {}};
  for (const std::string& word : {link.a, link.b, link.amount}) {
    if (!word.empty()) words.arguments.push_back(word);
  }
  if (link.one_way || !link.direction.empty()) words.options["one-way"] = link.direction;
  if (!link.jitter.empty()) words.options["jitter"] = link.jitter;
  if (!link.above.empty()) words.options["above"] = link.above;
  return words;
}

Result<ExitCode> fault_links(const CommonOptions& options, const local_cluster::FaultWords& words) {
  ASSIGN_OR_RETURN(fault, local_cluster::parse_link_fault(words));
  ASSIGN_OR_RETURN(cluster, cluster_in_use(options));
  const config::Configuration& configuration = cluster->configuration();
  ASSIGN_OR_RETURN(affected, local_cluster::find_links(fault, names_in(options, configuration)));
  if (affected.links.empty()) return Error{ErrorCode::bad_request, "the cluster has no other node"};
  RETURN_IF_ERROR(check_named_here(configuration, affected.named));
  ASSIGN_OR_RETURN(connection, connect(options));
  const auto nodes = node_status(connection);
  if (std::ranges::all_of(nodes, &NodeReport::is_stopped)) {
    return Error{ErrorCode::bad_request, "no node is running; start them with `paxledger up`"};
  }
  ASSIGN_OR_RETURN(record, cluster->faults());
  std::vector<local_cluster::LinkFaultSetting> settings;
  Rows rows = {{"LINK", "FAULT"}};
  for (const auto& [from, to] : affected.links) {
    local_cluster::LinkFaultSetting setting{from, to};
    for (const local_cluster::LinkFaultSetting& present : record.links) {
      if (present.from == from && present.to == to) setting = present;
    }
    fault.apply_to(setting);
    settings.push_back(setting);
    rows.push_back({fmt::format("{} → {}", from.value(), to.value()), setting.text()});
  }
  RETURN_IF_ERROR(cluster->inject(settings));
  ASSIGN_OR_RETURN(now, cluster->faults());
  return print(options, parse(local_cluster::to_json(now)), format_table(rows));
}

Result<ExitCode> fault_heal(const CommonOptions& options, Duration wait) {
  ASSIGN_OR_RETURN(cluster, cluster_in_use(options));
  RETURN_IF_ERROR(cluster->heal(wait));
  ASSIGN_OR_RETURN(connection, connect(options));
  // LocalCluster waits only for nodes that `up` started.
  const auto until = steady_clock::now() + wait;
  std::vector<NodeReport> nodes = node_status(connection);
  // A node that does not vote need not become ready.
  const auto votes = [&](const NodeReport& node) {
    const auto ready = std::ranges::find_if(nodes, &NodeReport::is_ready);
    return ready == nodes.end() || ready->has_voter(node.node);
  };
  const auto is_settled = [&](const NodeReport& node) {
    return node.is_ready() || node.is_stopped() || !votes(node);
  };
  while (!std::all_of(nodes.begin(), nodes.end(), is_settled)) {
    if (steady_clock::now() >= until) {
      return Error{ErrorCode::no_quorum,
                   "healed, but not all nodes are ready; see `paxledger status`"};
    }
    std::this_thread::sleep_for(kPollInterval);
    nodes = node_status(connection);
  }
  std::vector<NodeId> stopped;
  for (const NodeReport& node : nodes) {
    if (node.is_stopped()) stopped.push_back(NodeId(node.node));
  }
  if (!stopped.empty()) {
    return Error{ErrorCode::io, fmt::format("{} stopped without `paxledger fault`; `paxledger up` "
                                            "starts what is stopped",
                                            local_cluster::names(stopped))};
  }
  return print(options, {{"healed", true}}, "healed; all nodes are ready");
}

Result<ExitCode> fault_list(const CommonOptions& options) {
  ASSIGN_OR_RETURN(cluster, cluster_in_use(options));
  ASSIGN_OR_RETURN(record, cluster->faults());
  // A cleared link stays in the record until a paused node has been told.
  std::erase_if(record.links,
                [](const local_cluster::LinkFaultSetting& link) { return link.is_clear(); });
  Json json = parse(local_cluster::to_json(record));
  json["paused"] = Json::array();
  Rows rows = {{"WHERE", "FAULT"}};
  for (const auto& link : record.links) {
    rows.push_back({fmt::format("link {} → {}", link.from.value(), link.to.value()), link.text()});
  }
  for (const NodeId node : record.killed) {
    rows.push_back({fmt::format("node {}", node.value()), "killed"});
  }
  for (const auto& process : cluster->processes()) {
    if (process.state != local_cluster::ProcessState::paused) continue;
    json["paused"].push_back(process.node.value());
    rows.push_back({fmt::format("node {}", process.node.value()), "paused"});
  }
  const auto front =
      local_cluster::read_pid_file(local_cluster::zeromq_pid_file(cluster->configuration()));
  // A front without entries ends by itself.
  const bool has_entries = !config::zeromq_entries_here(cluster->configuration()).empty();
  if (front && has_entries && front->state() != local_cluster::ProcessState::running) {
    json["zeromq"] = front->state() == local_cluster::ProcessState::paused ? "paused" : "killed";
    rows.push_back({"the ZeroMQ front", json["zeromq"].get<std::string>()});
  }
  return print(options, json, rows.size() == 1 ? "no faults" : format_table(rows));
}

using SharedLink = std::shared_ptr<LinkArguments>;

Command& add_link_fault(CommandLine& line, const SharedLink& link, const std::string& name,
                        const char* summary) {
  return line.add("fault " + name, summary, [link, name](const CommonOptions& options) {
    return fault_links(options, words_of_link(name, *link));
  });
}

Command& add_fault_with_ends(CommandLine& line, const SharedLink& link, const std::string& name,
                             const char* summary, bool needs_b) {
  Command& command = add_link_fault(line, link, name, summary);
  command.option("a", link->a, kNodeHelp).required();
  if (needs_b) {
    command.option("b", link->b, "The other end").required();
  } else {
    command.option("b", link->b, "The other end; if it is left out, all other nodes");
  }
  command.option("--one-way", link->one_way, "Only messages from a to b");
  return command;
}

void add_cuts(CommandLine& line, const SharedLink& link) {
  Command& partition =
      add_link_fault(line, link, "partition", "Cut all links between groups of nodes");
  partition.option("groups", link->groups, "Each has nodes or sites, with commas between them")
      .required();
  partition.option("--one-way", link->one_way, "Only messages from earlier groups to later ones");
  partition.notes =
      "A single group is cut off from all other nodes. Otherwise a node in no group keeps its "
      "links, and one in several groups reaches each. The groups may also be written as in a "
      "schedule: '1 | 2 3'.";
  partition.example("Separate node 1 from nodes 2 and 3", "paxledger fault partition 1 2,3");

  add_fault_with_ends(line, link, "cut", "Cut the link between two nodes", true)
      .example("Let node 2 hear nothing from node 1", "paxledger fault cut 1 2 --one-way");

  Command& isolate =
      add_link_fault(line, link, "isolate", "Cut the links from a node or a site to all others");
  isolate.option("node", link->a, kNodeHelp).required();
  isolate.option("--one-way", link->direction, "Only what it receives (in) or sends (out)")
      .one_of({"in", "out"});
  isolate.example("Cut node 3 off", "paxledger fault isolate 3");
}

void add_disturbances(CommandLine& line, const SharedLink& link) {
  Command& delay =
      add_fault_with_ends(line, link, "delay", "Delay the messages between nodes", false);
  delay.option("time", link->amount, "The delay, such as 50ms; it is required");
  const auto is_duration = [](const std::string& text) {
    const auto duration = config::parse_duration(text);
    return duration ? std::string() : duration.error().message;
  };
  delay.option("--jitter", link->jitter, "Additional random delay, up to this")
      .shown_as("DURATION")
      .check(is_duration);
  delay.example("Imitate a distant machine", "paxledger fault delay 1 3 50ms --jitter 10ms");
  delay.example("Slow down all links of the leader", "paxledger fault delay leader 50ms");

  const auto add_random = [&](const char* name, const char* summary) -> Command& {
    Command& command = add_fault_with_ends(line, link, name, summary, false);
    command.option("probability", link->amount,
                   "The share of the messages, such as 0.1 or 10%; it is required");
    command.example("Affect one message in ten", fmt::format("paxledger fault {} 1 3 0.1", name));
    command.example("Do that on all links", fmt::format("paxledger fault {} all 10%", name));
    return command;
  };
  Command& drop = add_random("drop", "Lose messages at random");
  drop.option("--above", link->above, "Only messages of more than this size, such as 1400B")
      .shown_as("SIZE");
  drop.example("Imitate a wrong MTU at node 2", "paxledger fault drop 2 100% --above 1400B");
  add_random("duplicate", "Deliver messages twice at random");
  add_random("reorder", "Reorder messages at random");
}

}  // namespace

void add_fault_commands(CommandLine& line) {
  line.program.command("fault", "Stop nodes, disturb links, and heal them");
  add_node_faults(line);

  const auto link = std::make_shared<LinkArguments>();
  add_cuts(line, link);
  add_disturbances(line, link);
  add_fault_with_ends(line, link, "reconnect", "Clear the faults of a link", true)
      .example("Repair one link", "paxledger fault reconnect 1 3");

  line.add("fault list", "Show all faults", fault_list)
      .example("See what is broken", "paxledger fault list");
  const auto wait = std::make_shared<Duration>(std::chrono::seconds(60));
  Command& heal = line.add("fault heal", "Clear all faults and wait until all nodes are ready",
                           fault_heal, wait);
  heal.option("--wait", *wait, "How long to wait");
  heal.example("End an experiment", "paxledger fault heal");
}

}  // namespace paxledger::cli
