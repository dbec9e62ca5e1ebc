// up, down, restart, queue and fault.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <thread>

#include "base/text.hpp"
#include "cli/cluster/first_configuration.hpp"
#include "cli/cluster/status_command.hpp"
#include "cli/cluster/upgrade_command.hpp"
#include "cli/commands.hpp"
#include "cli/connection.hpp"
#include "cli/history/block_view.hpp"
#include "cli/terminal.hpp"
#include "config/quantities.hpp"
#include "control/start_plan.hpp"
#include "control/voters.hpp"

namespace paxledger::cli {
namespace {

using std::chrono::steady_clock;

constexpr auto kPollInterval = std::chrono::milliseconds(50);

// A node by its id, or the one that leads now. Errors: configuration, no_quorum.
Result<NodeId> find_node(const CommonOptions& options, const std::string& name) {
  if (name != "leader") {
    if (const auto id = config::parse_decimal<std::uint32_t>(name)) return NodeId(*id);
    return Error{ErrorCode::configuration,
                 fmt::format("invalid node '{}': expected an id or 'leader'", name)};
  }
  auto connection = connect(options);
  if (!connection) return connection.error();
  const auto leader = control::find_leader(*connection->client);
  if (!leader) return leader.error();
  return connection->configuration->nodes[leader->endpoint].id;
}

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

// `count`: of the nodes, if the configuration may be written.
Result<ExitCode> up(const CommonOptions& options, Duration wait, bool is_new,
                    const std::optional<std::uint32_t>& count) {
  const auto wrote =
      count && options.endpoints.empty() ? write_local_configuration(options, *count) : false;
  if (!wrote) return wrote.error();
  if (*wrote) say("wrote " + (options.file.empty() ? "cluster.yaml" : options.file));
  auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  const auto& configuration = (*cluster)->configuration();
  for (const auto& warning : configuration.warnings) std::cerr << "warning: " << warning << "\n";
  if (auto upgraded = upgrade_if_due(configuration); !upgraded) return upgraded.error();
  if (auto served = (*cluster)->up(wait, is_new); !served) return served.error();
  Json nodes = Json::array();
  std::size_t running = 0;
  for (const auto& process : (*cluster)->processes()) {
    const auto* entry = configuration.find(process.node);
    running += process.state == control::ProcessState::running ? 1 : 0;
    nodes.push_back({{"node", process.node.value()},
                     {"process", control::to_string(process.state)},
                     {"pid", process.pid},
                     {"client", entry->client.tcp()},
                     {"http", entry->http.http()}});
    const std::string url = control::etcd_url(configuration, process.node);
    if (!url.empty()) nodes.back()["etcd"] = url;
  }
  const auto urls = control::etcd_urls(configuration);
  const std::string fronts =
      urls.empty() ? "" : fmt::format("\netcd endpoints: {}", fmt::join(urls, ","));
  return print(options, {{"nodes", nodes}},
               fmt::format("cluster {} is running: {} of {} nodes{}; data and logs are in {}{}{}",
                           escape(configuration.cluster), running, nodes.size(),
                           nodes.size() < configuration.nodes.size() ? " on this machine" : "",
                           escape_message(configuration.data_dir.string()), fronts,
                           *wrote ? what_to_try(options) : ""));
}

Result<ExitCode> down(const CommonOptions& options) {
  auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  const auto stopped = (*cluster)->down();
  if (!stopped) return stopped.error();
  return print(options, {{"stopped", *stopped}}, fmt::format("stopped {} nodes", *stopped));
}

Result<ExitCode> restart(const CommonOptions& options, Duration wait) {
  auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  for (const auto& warning : (*cluster)->configuration().warnings) {
    std::cerr << "warning: " << warning << "\n";
  }
  if (auto checked = check_upgraded((*cluster)->configuration()); !checked) return checked.error();
  if (auto restarted = (*cluster)->restart_all(wait); !restarted) return restarted.error();
  const std::size_t nodes = (*cluster)->processes().size();
  return print(options, {{"restarted", nodes}}, fmt::format("restarted {} nodes", nodes));
}

Result<ExitCode> queue(const CommonOptions& options, Connection& connection,
                       const std::optional<std::uint32_t>& node) {
  const auto endpoints = connection.select(node);
  if (!endpoints) return endpoints.error();
  const auto answers = connection.ask("queue", *endpoints);
  Rows rows = {{"NODE", "STAGE", "SLOT", "SESSION", "SEQUENCE", "WHAT"}};
  Json nodes = Json::array();
  bool complete = true;
  for (std::size_t i = 0; i < endpoints->size(); ++i) {
    const std::string name = connection.name((*endpoints)[i]);
    Json& each = nodes.emplace_back(connection.identity((*endpoints)[i]));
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

// --- Faults -------------------------------------------------------------------------------------

// Calls a method of LocalCluster for a node: an id, or "leader".
using NodeAction = Result<void> (control::LocalCluster::*)(NodeId);

Result<ExitCode> fault_node(const CommonOptions& options, const std::string& name,
                            NodeAction action) {
  auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  const auto node = find_node(options, name);
  if (!node) return node.error();
  if (auto done = ((**cluster).*action)(*node); !done) return done.error();
  const auto state = control::to_string((*cluster)->process(*node).state);
  return print(options, {{"node", node->value()}, {"process", state}},
               fmt::format("node {} is {}", node->value(), state));
}

struct LinkArguments {
  std::string a;
  std::string b;         // empty: every other node
  bool one_way = false;  // only what a sends to b
  Duration delay{0};
  Duration jitter{0};
  double probability = 0;
};
// Adds a fault to those that the link has.
using LinkChange = std::function<void(control::LinkFaultSetting&)>;

Result<ExitCode> fault_link(const CommonOptions& options, const LinkArguments& arguments,
                            const LinkChange& change) {
  auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  const auto a = find_node(options, arguments.a);
  if (!a) return a.error();
  std::vector<NodeId> others = (*cluster)->configuration().node_ids();
  std::erase(others, *a);
  if (others.empty()) return Error{ErrorCode::bad_request, "the cluster has no other node"};
  if (!arguments.b.empty()) {
    const auto b = find_node(options, arguments.b);
    if (!b) return b.error();
    others = {*b};
  }
  for (const NodeId node : {*a, others.front()}) {
    const auto known = control::check_node((*cluster)->configuration(), node);
    if (!known) return known.error();
  }
  auto connection = connect(options);
  if (!connection) return connection.error();
  const auto nodes = node_status(*connection);
  if (std::all_of(nodes.begin(), nodes.end(), is_stopped)) {
    return Error{ErrorCode::bad_request, "no node is running; start them with `paxledger up`"};
  }
  const auto record = (*cluster)->faults();
  if (!record) return record.error();
  std::vector<control::LinkFaultSetting> directions;
  for (const NodeId other : others) {
    directions.push_back({*a, other});
    if (!arguments.one_way) directions.push_back({other, *a});
  }
  Rows rows = {{"LINK", "FAULT"}};
  for (control::LinkFaultSetting& direction : directions) {
    for (const control::LinkFaultSetting& present : record->links) {
      if (present.from == direction.from && present.to == direction.to) direction = present;
    }
    change(direction);
    rows.push_back(
        {fmt::format("{} → {}", direction.from.value(), direction.to.value()), direction.text()});
  }
  if (auto injected = (*cluster)->inject(directions); !injected) return injected.error();
  const auto now = (*cluster)->faults();
  if (!now) return now.error();
  return print(options, parse(control::to_json(*now)), format_table(rows));
}

Result<ExitCode> fault_heal(const CommonOptions& options, Duration wait) {
  auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  if (auto healed = (*cluster)->heal(wait); !healed) return healed.error();
  auto connection = connect(options);
  if (!connection) return connection.error();
  // LocalCluster waits only for nodes that `up` started.
  const auto until = steady_clock::now() + wait;
  std::vector<Json> nodes = node_status(*connection);
  // Of the nodes that do not vote, nothing is expected.
  const auto votes = [&](const Json& node) {
    const auto ready = std::find_if(nodes.begin(), nodes.end(), is_ready);
    if (ready == nodes.end()) return true;
    const auto voters = ready->value("voters", std::vector<std::uint32_t>());
    return std::find(voters.begin(), voters.end(), get_or(node, "node", std::uint32_t{0})) !=
           voters.end();
  };
  const auto is_settled = [&](const Json& node) {
    return is_ready(node) || is_stopped(node) || !votes(node);
  };
  while (!std::all_of(nodes.begin(), nodes.end(), is_settled)) {
    if (steady_clock::now() >= until) {
      return Error{ErrorCode::no_quorum,
                   "healed, but not all nodes are ready; see `paxledger status`"};
    }
    std::this_thread::sleep_for(kPollInterval);
    nodes = node_status(*connection);
  }
  std::vector<NodeId> stopped;
  for (const Json& node : nodes) {
    if (is_stopped(node)) stopped.push_back(NodeId(get_or(node, "node", std::uint32_t{0})));
  }
  if (!stopped.empty()) {
    return Error{ErrorCode::io, fmt::format("{} stopped without `paxledger fault`; `paxledger up` "
                                            "starts what is stopped",
                                            control::names(stopped))};
  }
  return print(options, {{"healed", true}}, "healed; all nodes are ready");
}

Result<ExitCode> fault_list(const CommonOptions& options) {
  auto cluster = local_cluster(options);
  if (!cluster) return cluster.error();
  auto record = (*cluster)->faults();
  if (!record) return record.error();
  // A cleared link stays in the record until a paused node has been told.
  std::erase_if(record->links,
                [](const control::LinkFaultSetting& link) { return link.is_clear(); });
  Json json = parse(control::to_json(*record));
  json["paused"] = Json::array();
  Rows rows = {{"WHERE", "FAULT"}};
  for (const auto& link : record->links) {
    rows.push_back({fmt::format("link {} → {}", link.from.value(), link.to.value()), link.text()});
  }
  for (const NodeId node : record->killed) {
    rows.push_back({fmt::format("node {}", node.value()), "killed"});
  }
  for (const auto& process : (*cluster)->processes()) {
    if (process.state != control::ProcessState::paused) continue;
    json["paused"].push_back(process.node.value());
    rows.push_back({fmt::format("node {}", process.node.value()), "paused"});
  }
  return print(options, json, rows.size() == 1 ? "no faults" : format_table(rows));
}

}  // namespace

void add_cluster_commands(CommandLine& line) {
  const auto wait = std::make_shared<Duration>(std::chrono::seconds(60));
  const auto is_new = std::make_shared<bool>(false);
  const auto node = std::make_shared<std::optional<std::uint32_t>>();
  const auto count = std::make_shared<std::optional<std::uint32_t>>();
  auto* up_app = line.add(line.app, "up", "Start the nodes of cluster.yaml and wait until ready",
                          up, wait, is_new, count);
  up_app->add_option("--nodes", *count, "If there is no cluster.yaml, write one with so many nodes")
      ->check(CLI::Range(1, 9));
  add_duration(*up_app, "--wait", *wait, "How long to wait");
  up_app->add_flag("--new", *is_new,
                   "No node of the cluster has ever run: needed once if they are on several "
                   "machines");
  line.add(line.app, "down", "Stop the nodes of cluster.yaml; the data stays", down);
  auto* restart_app =
      line.add(line.app, "restart",
               "Restart the nodes one after another; the cluster serves meanwhile", restart, wait);
  restart_app->add_flag("--rolling")->description("One after another, which is the default");
  add_duration(*restart_app, "--wait", *wait, "How long to wait for each node");
  add_status_command(line);
  line.add(line.app, "queue", "Show the requests that wait to be decided", queue, node)
      ->add_option("--node", *node, "Only this node");
}

void add_fault_commands(CommandLine& line) {
  CLI::App& fault = *line.app.add_subcommand("fault", "Stop nodes, disturb links, and heal them");
  fault.require_subcommand(1);
  const auto node = std::make_shared<std::string>();
  const auto add_node = [&](const char* name, const char* description, NodeAction action) {
    line.add(fault, name, description,
             [=](const CommonOptions& options) { return fault_node(options, *node, action); })
        ->add_option("node", *node, "Its id, or `leader`")
        ->required();
  };
  using control::LocalCluster;
  add_node("kill", "Kill a node, as `kill -9` does", &LocalCluster::kill);
  add_node("pause", "Pause a node: it keeps its connections, but does not answer",
           &LocalCluster::pause);
  add_node("resume", "Resume a paused node", &LocalCluster::resume);
  add_node("restart", "Start a node, after stopping it if it runs", &LocalCluster::restart);

  const auto link = std::make_shared<LinkArguments>();
  const auto add_link = [&](const char* name, const char* description, const LinkChange& change) {
    auto* app = line.add(fault, name, description, [=](const CommonOptions& options) {
      return fault_link(options, *link, change);
    });
    app->add_option("a", link->a, "A node: its id, or `leader`")->required();
    app->add_option("b", link->b, "Another node")->required();
    app->add_flag("--one-way", link->one_way, "Only messages from a to b");
    return app;
  };
  using Setting = control::LinkFaultSetting;
  add_link("cut", "Cut the link between two nodes", [](Setting& setting) { setting.block = true; });
  line.add(fault, "isolate", "Cut the links from a node to all others",
           [=](const CommonOptions& options) {
             return fault_link(options, *link, [](Setting& setting) { setting.block = true; });
           })
      ->add_option("node", link->a, "Its id, or `leader`")
      ->required();
  auto* delay = add_link("delay", "Delay the messages between two nodes", [=](Setting& setting) {
    setting.delay_ms = 1000 * seconds_of(link->delay);
    setting.jitter_ms = 1000 * seconds_of(link->jitter);
  });
  add_delay(*delay, "time", link->delay, "E.g. 50ms")->required();
  add_delay(*delay, "--jitter", link->jitter, "Additional random delay, up to this");
  const auto add_random = [&](const char* name, const char* description, double Setting::*member) {
    add_link(name, description, [=](Setting& setting) { setting.*member = link->probability; })
        ->add_option("probability", link->probability)
        ->check(CLI::Range(0.0, 1.0))
        ->required();
  };
  add_random("drop", "Lose messages at random", &Setting::drop);
  add_random("duplicate", "Deliver messages twice at random", &Setting::duplicate);
  add_random("reorder", "Reorder messages at random", &Setting::reorder);
  add_link("reconnect", "Clear the faults of a link", [](Setting& setting) {
    setting = {setting.from, setting.to};
  });

  const auto wait = std::make_shared<Duration>(std::chrono::seconds(60));
  auto* heal = line.add(fault, "heal", "Clear all faults and wait until all nodes are ready",
                        fault_heal, wait);
  add_duration(*heal, "--wait", *wait, "How long to wait");
  line.add(fault, "list", "Show all faults", fault_list);
}

}  // namespace paxledger::cli
