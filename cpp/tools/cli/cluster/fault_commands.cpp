// fault: disturbs links, lists the faults, and heals them.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <thread>

#include "base/try.hpp"
#include "network/config/quantities.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"
#include "operations/local_cluster/start_plan.hpp"
#include "tools/cli/cluster/node_faults.hpp"
#include "tools/cli/cluster/node_names.hpp"
#include "tools/cli/cluster/status_command.hpp"
#include "tools/cli/commands.hpp"

namespace paxledger::cli {
namespace {

using std::chrono::steady_clock;

constexpr auto kPollInterval = std::chrono::milliseconds(50);
constexpr std::uint64_t kAboveBytesMax = std::uint64_t{1} << 30;

struct LinkArguments {
  std::string a;
  std::string b;          // empty: every other node
  bool one_way = false;   // only what a sends to b
  std::string direction;  // of `isolate`: "in", "out", or empty for both
  std::string amount;     // the unparsed `delay` or `probability`
  Duration delay{0};
  Duration jitter{0};
  double probability = 0;
  std::string above;  // the unparsed `above_bytes`
  std::uint64_t above_bytes = 0;
};
// Turns the texts of the arguments into numbers.
using ReadAmount = Result<void> (*)(LinkArguments&);
// Adds a fault to those that the link has.
using LinkChange = std::function<void(local_cluster::LinkFaultSetting&)>;

void cut_link(local_cluster::LinkFaultSetting& setting) {
  setting.block = true;
}

Result<ExitCode> change_links(const CommonOptions& options, local_cluster::LocalCluster& cluster,
                              std::vector<local_cluster::LinkFaultSetting> directions,
                              const LinkChange& change) {
  ASSIGN_OR_RETURN(connection, connect(options));
  const auto nodes = node_status(connection);
  if (std::ranges::all_of(nodes, &NodeReport::is_stopped)) {
    return Error{ErrorCode::bad_request, "no node is running; start them with `paxledger up`"};
  }
  ASSIGN_OR_RETURN(record, cluster.faults());
  Rows rows = {{"LINK", "FAULT"}};
  for (local_cluster::LinkFaultSetting& direction : directions) {
    for (const local_cluster::LinkFaultSetting& present : record.links) {
      if (present.from == direction.from && present.to == direction.to) direction = present;
    }
    change(direction);
    rows.push_back(
        {fmt::format("{} → {}", direction.from.value(), direction.to.value()), direction.text()});
  }
  RETURN_IF_ERROR(cluster.inject(directions));
  ASSIGN_OR_RETURN(now, cluster.faults());
  return print(options, parse(local_cluster::to_json(now)), format_table(rows));
}

Result<ExitCode> fault_link(const CommonOptions& options, const LinkArguments& arguments,
                            const LinkChange& change) {
  ASSIGN_OR_RETURN(cluster, cluster_in_use(options));
  const config::Configuration& configuration = cluster->configuration();
  if (configuration.nodes.size() == 1)
    return Error{ErrorCode::bad_request, "the cluster has no other node"};
  const std::vector<std::string> names{arguments.a, arguments.b.empty() ? "all" : arguments.b};
  ASSIGN_OR_RETURN(ends, find_named_nodes(options, configuration, names));
  const std::set<NodeId>& named = ends.front();
  std::set<NodeId>& others = ends.back();
  // The nodes of a site keep the links among themselves.
  if (arguments.b.empty() && arguments.a != "all") {
    for (const NodeId node : named) others.erase(node);
  }
  std::vector<local_cluster::LinkFaultSetting> directions;
  const auto add = [&directions](const local_cluster::LinkFaultSetting& link) {
    if (link.from != link.to && std::ranges::count(directions, link) == 0)
      directions.push_back(link);
  };
  for (const NodeId node : named) {
    for (const NodeId other : others) {
      if (arguments.direction != "in") add({node, other});
      if (arguments.direction != "out" && !arguments.one_way) add({other, node});
    }
  }
  if (directions.empty()) return Error{ErrorCode::bad_request, "a link needs two different nodes"};
  return change_links(options, *cluster, std::move(directions), change);
}

// In `drop all 10%`, the amount is in the place of the second node. A whole number there is a node,
// so that `drop 2 1` does not lose all messages of node 2.
Result<void> find_amount(LinkArguments& link, const char* name, const char* example) {
  if (!link.amount.empty()) return {};
  if (link.b.empty() || config::parse_decimal<std::uint32_t>(link.b))
    return Error{ErrorCode::configuration,
                 fmt::format("{} is required, such as {}", name, example)};
  std::swap(link.b, link.amount);
  return {};
}

Result<void> read_delay(LinkArguments& link) {
  RETURN_IF_ERROR(find_amount(link, "time", "50ms"));
  const std::string wrong =
      arguments::Option("time", &link.delay, "").with_unit().accept(link.amount);
  if (wrong.empty()) return {};
  return Error{ErrorCode::configuration, "time: " + wrong};
}

Result<void> read_probability(LinkArguments& link) {
  RETURN_IF_ERROR(find_amount(link, "probability", "10%"));
  const bool is_percent = link.amount.ends_with('%');
  const double whole = is_percent ? 100 : 1;
  if (is_percent) link.amount.pop_back();
  const std::string wrong =
      arguments::Option("probability", &link.probability, "").between(0, whole).accept(link.amount);
  link.probability /= whole;
  if (wrong.empty()) return {};
  return Error{ErrorCode::configuration, "probability: " + wrong};
}

Result<void> read_loss(LinkArguments& link) {
  RETURN_IF_ERROR(read_probability(link));
  if (link.above.empty()) return {};
  const auto bytes = config::parse_size(link.above, ", expected a size such as 1400B or 4KiB");
  if (!bytes) return Error{ErrorCode::configuration, "--above: " + bytes.error().message};
  if (*bytes == 0 || *bytes > kAboveBytesMax)
    return Error{ErrorCode::configuration, "--above: must be from 1B to 1GiB"};
  link.above_bytes = *bytes;
  return {};
}

void set_loss(const LinkArguments& link, local_cluster::LinkFaultSetting& setting) {
  if (link.above_bytes == 0) {
    setting.drop = link.probability;
    return;
  }
  setting.drop_large = link.probability;
  setting.above_bytes = link.above_bytes;
}

struct PartitionArguments {
  arguments::Words groups;
  bool one_way = false;
};

// Tells whether `a` is in an earlier group than `b`, and they share none.
bool is_split_from(const NodeGroups& groups, NodeId a, NodeId b) {
  bool has_seen_a = false;
  bool is_split = false;
  for (const std::set<NodeId>& group : groups) {
    if (group.contains(a) && group.contains(b)) return false;
    has_seen_a |= group.contains(a);
    is_split |= has_seen_a && group.contains(b);
  }
  return is_split;
}

Result<ExitCode> fault_partition(const CommonOptions& options,
                                 const PartitionArguments& arguments) {
  ASSIGN_OR_RETURN(cluster, cluster_in_use(options));
  ASSIGN_OR_RETURN(groups, find_groups(options, cluster->configuration(), arguments.groups));
  const std::vector<NodeId> nodes = cluster->configuration().node_ids();
  std::vector<local_cluster::LinkFaultSetting> directions;
  for (const NodeId from : nodes) {
    for (const NodeId to : nodes) {
      if (is_split_from(groups, from, to) ||
          (!arguments.one_way && is_split_from(groups, to, from)))
        directions.push_back({from, to});
    }
  }
  if (directions.empty()) {
    return Error{ErrorCode::configuration,
                 "no link is between these groups; put a space between two groups, as in 1,2 3"};
  }
  return change_links(options, *cluster, std::move(directions), cut_link);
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
  if (front && front->state() != local_cluster::ProcessState::running) {
    json["zeromq"] = front->state() == local_cluster::ProcessState::paused ? "paused" : "killed";
    rows.push_back({"the ZeroMQ front", json["zeromq"].get<std::string>()});
  }
  return print(options, json, rows.size() == 1 ? "no faults" : format_table(rows));
}

void add_link_faults(CommandLine& line) {
  using Setting = local_cluster::LinkFaultSetting;
  const auto link = std::make_shared<LinkArguments>();
  const auto add = [&](const char* path, const char* summary, const LinkChange& change,
                       ReadAmount read_amount = nullptr) -> Command& {
    Command& command =
        line.add(path, summary, [=](const CommonOptions& options) -> Result<ExitCode> {
          if (read_amount != nullptr) RETURN_IF_ERROR(read_amount(*link));
          return fault_link(options, *link, change);
        });
    command.option("a", link->a, kNodeHelp).required();
    if (read_amount == nullptr) {
      command.option("b", link->b, "The other end").required();
    } else {
      command.option("b", link->b, "The other end; if it is left out, all other nodes");
    }
    command.option("--one-way", link->one_way, "Only messages from a to b");
    return command;
  };
  add("fault cut", "Cut the link between two nodes", cut_link)
      .example("Let node 2 hear nothing from node 1", "paxledger fault cut 1 2 --one-way");
  Command& isolate =
      line.add("fault isolate", "Cut the links from a node or a site to all others",
               [=](const CommonOptions& options) { return fault_link(options, *link, cut_link); });
  isolate.option("node", link->a, kNodeHelp).required();
  isolate.option("--one-way", link->direction, "Only what it receives (in) or sends (out)")
      .one_of({"in", "out"});
  isolate.example("Cut node 3 off", "paxledger fault isolate 3");

  const auto set_delay = [=](Setting& setting) {
    setting.delay_ms = 1000 * seconds_of(link->delay);
    setting.jitter_ms = 1000 * seconds_of(link->jitter);
  };
  Command& delay = add("fault delay", "Delay the messages between nodes", set_delay, read_delay);
  delay.option("time", link->amount, "The delay, such as 50ms; it is required");
  delay.option("--jitter", link->jitter, "Additional random delay, up to this").with_unit();
  delay.example("Imitate a distant machine", "paxledger fault delay 1 3 50ms --jitter 10ms");
  delay.example("Slow down all links of the leader", "paxledger fault delay leader 50ms");

  const auto add_random = [&](const char* path, const char* summary, const LinkChange& change,
                              ReadAmount read_amount = read_probability) -> Command& {
    Command& command = add(path, summary, change, read_amount);
    command.option("probability", link->amount,
                   "The share of the messages, such as 0.1 or 10%; it is required");
    command.example("Affect one message in ten", fmt::format("paxledger {} 1 3 0.1", path));
    command.example("Do that on all links", fmt::format("paxledger {} all 10%", path));
    return command;
  };
  Command& drop = add_random(
      "fault drop", "Lose messages at random", [=](Setting& setting) { set_loss(*link, setting); },
      read_loss);
  drop.option("--above", link->above, "Only messages of more than this size, such as 1400B")
      .shown_as("SIZE");
  drop.example("Imitate a wrong MTU at node 2", "paxledger fault drop 2 100% --above 1400B");
  add_random("fault duplicate", "Deliver messages twice at random",
             [=](Setting& setting) { setting.duplicate = link->probability; });
  add_random("fault reorder", "Reorder messages at random",
             [=](Setting& setting) { setting.reorder = link->probability; });
  const auto clear = [](Setting& setting) { setting = {setting.from, setting.to}; };
  add("fault reconnect", "Clear the faults of a link", clear)
      .example("Repair one link", "paxledger fault reconnect 1 3");
}

}  // namespace

void add_fault_commands(CommandLine& line) {
  line.program.command("fault", "Stop nodes, disturb links, and heal them");
  add_node_faults(line);

  const auto split = std::make_shared<PartitionArguments>();
  Command& partition =
      line.add("fault partition", "Cut all links between groups of nodes", fault_partition, split);
  partition.option("groups", split->groups, "Each has nodes or sites, with commas between them")
      .required();
  partition.option("--one-way", split->one_way, "Only messages from earlier groups to later ones");
  partition.notes =
      "A single group is cut off from all other nodes. Otherwise a node in no group keeps its "
      "links, and one in several groups reaches each. The groups may also be written as in a "
      "schedule: '1 | 2 3'.";
  partition.example("Separate node 1 from nodes 2 and 3", "paxledger fault partition 1 2,3");
  add_link_faults(line);

  line.add("fault list", "Show all faults", fault_list)
      .example("See what is broken", "paxledger fault list");
  const auto wait = std::make_shared<Duration>(std::chrono::seconds(60));
  Command& heal = line.add("fault heal", "Clear all faults and wait until all nodes are ready",
                           fault_heal, wait);
  heal.option("--wait", *wait, "How long to wait");
  heal.example("End an experiment", "paxledger fault heal");
}

}  // namespace paxledger::cli
