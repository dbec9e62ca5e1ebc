#include "tools/cli/cluster/status_command.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <iostream>

#include "base/try.hpp"
#include "cmdline/terminal/cluster_options.hpp"
#include "operations/health/advice.hpp"
#include "operations/health/bus/bus_health.hpp"
#include "operations/health/etcd_refusals.hpp"
#include "operations/health/health.hpp"
#include "operations/local_cluster/edits/survey.hpp"
#include "operations/local_cluster/start_plan.hpp"
#include "operations/local_cluster/supervision/restart_counts.hpp"
#include "tools/cli/cluster/await_voters.hpp"
#include "tools/cli/cluster/bus_status.hpp"
#include "tools/cli/cluster/front_access.hpp"
#include "tools/cli/cluster/injected_faults.hpp"
#include "tools/cli/cluster/small_answers.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

// Returns the nodes that answer this command, but that `node` does not hear.
std::vector<std::uint32_t> unheard_by(const NodeReport& node,
                                      const std::vector<NodeReport>& nodes) {
  std::vector<std::uint32_t> unheard;
  for (const client::PeerView& peer : node.peers) {
    const bool answers = std::ranges::any_of(
        nodes, [&](const NodeReport& each) { return each.is_reachable && each.node == peer.node; });
    if (answers && !peer.is_heard()) unheard.push_back(peer.node);
  }
  return unheard;
}

const char* unlisted_text(const health::Health::UnlistedVoter& voter) {
  return voter.heard ? "not asked; another node hears it" : "not asked; down or cut off";
}

std::string or_unknown(const std::string& text) {
  return text.empty() ? "?" : text;
}

std::string state_text(const NodeReport& node, const std::vector<NodeReport>& nodes) {
  if (!node.is_reachable) {
    return node.process.empty() || node.process == "running" ? node.error : node.process;
  }
  std::string text = node.is_ready() ? "ready" : or_unknown(node.not_ready_reason);
  const bool is_spare = std::ranges::any_of(
      nodes, [&](const NodeReport& each) { return each.is_ready() && !each.has_voter(node.node); });
  // A node that has never voted reports a repair, which only a vote would end.
  if (is_spare && node.repairing && node.damage.empty()) text = "serves no reads";
  if (node.non_voting) {
    const bool is_voter = !is_spare && node.has_voter(node.node);
    text += is_voter ? ", a voter that cannot vote yet" : ", non-voting";
  }
  if (node.is_preferred()) text += ", preferred";
  if (node.detour != 0) text += fmt::format(", detour through node {}", node.detour);
  if (node.directory_deleted) {
    text += ", directory deleted";
  } else if (node.has_full_disk()) {
    text += ", disk full";
  }
  if (!node.holes.empty()) text += ", history incomplete";
  if (node.disk_stalled) {
    text += fmt::format(", disk stalled for {} s", node.disk_wait_ms / 1000);
  }
  for (const auto& thread : node.stalled_threads) {
    if (thread.stalls_disk()) continue;
    text += fmt::format(", thread `{}` stalled for {} s", thread.name, thread.wait_ms / 1000);
  }
  if (node.lost_writes) {
    text += fmt::format(", keeps blocks up to height {} that the majority lacks",
                        node.lost_writes->height);
  }
  if (!node.damage.empty() && node.is_ready()) text += ", damage: " + node.damage;
  for (const std::uint32_t peer : unheard_by(node, nodes)) {
    text += fmt::format(", does not hear node {}", peer);
  }
  std::vector<NodeId> unreached;
  for (const client::PeerView& peer : node.peers) {
    if (peer.loses_data()) unreached.emplace_back(peer.node);
  }
  if (!unreached.empty()) text += ", its data does not reach " + local_cluster::names(unreached);
  return escape_message(text);
}

std::string status_table(const Connection& connection, const std::vector<NodeReport>& nodes,
                         const health::Health& health) {
  std::uint64_t top = 0;
  for (const NodeReport& node : nodes) top = std::max(top, node.height);
  for (const auto& voter : health.unlisted) top = std::max(top, voter.height);
  Rows rows = {
      {"NODE", "ROLE", "BALLOT", "HEIGHT", "HEAD", "LAG", "KEYS", "UPTIME", "PROGRAM", "STATE"}};
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const NodeReport& node = nodes[i];
    if (!node.is_reachable) {
      rows.push_back(
          {connection.name(i), "-", "-", "-", "-", "-", "-", "-", "-", state_text(node, nodes)});
      continue;
    }
    const auto height = node.height;
    const auto uptime = static_cast<std::int64_t>(node.uptime_s);
    rows.push_back({fmt::format("node {}", node.node), or_unknown(node.role),
                    or_unknown(node.ballot), std::to_string(height),
                    node.head.substr(0, kHashDigits), std::to_string(top - height),
                    std::to_string(node.keys),
                    fmt::format("{}d {:02}:{:02}:{:02}", uptime / 86400, uptime / 3600 % 24,
                                uptime / 60 % 60, uptime % 60),
                    escape(node.version.value_or("?")), state_text(node, nodes)});
  }
  for (const auto& voter : health.unlisted) {
    Rows::value_type& row = rows.emplace_back(rows.front().size(), "-");
    row.front() = fmt::format("node {}", voter.node);
    row.back() = unlisted_text(voter);
    if (!voter.heard) continue;
    row[1] = voter.leads ? "leader" : "follower";
    row[3] = std::to_string(voter.height);
    row[4] = escape(voter.head.substr(0, kHashDigits));
    row[5] = std::to_string(top - voter.height);
  }
  return format_table(rows);
}

// Returns a line on the node whose disk will be full first.
std::string disk_text(std::vector<NodeReport> nodes) {
  std::erase_if(nodes, [](const NodeReport& node) {
    return node.directory_deleted || !node.disk_free_bytes;
  });
  const auto first = std::ranges::min_element(nodes, {}, [](const NodeReport& node) {
    return *node.disk_free_bytes / std::max<std::uint64_t>(node.growth_bytes_per_day, 1);
  });
  if (first == nodes.end()) return {};
  const std::uint64_t growth = first->growth_bytes_per_day;
  return fmt::format("Node {} has {} of blocks,{} and has {} free.\n", first->node,
                     format_size(first->history_bytes),
                     growth > 0 ? " grows by " + format_size(growth) + " a day," : "",
                     format_size(*first->disk_free_bytes));
}

std::string upkeep_text(const health::Health::Upkeep& upkeep) {
  std::string lines;
  for (const auto& [topic, text] : upkeep.lines) lines += fmt::format("{:<10}{}\n", topic, text);
  return lines.empty() ? "" : escape_message(lines) + "\n";
}

// Returns the lines on what slows the cluster down on purpose.
std::string experiment_text(const Connection& connection, const std::vector<std::string>& faults) {
  std::vector<std::string> sites;
  if (connection.configuration) {
    for (const config::Site& site : connection.configuration->sites)
      sites.push_back(site.name + ": " + local_cluster::names(site.nodes));
  }
  std::string lines;
  if (!sites.empty()) lines += fmt::format("{:<10}{}\n", "sites", fmt::join(sites, "; "));
  if (!faults.empty()) lines += fmt::format("{:<10}{}\n", "faults", fmt::join(faults, "; "));
  return lines;
}

// Returns an empty text for a node in no site.
std::string site_of(const Connection& connection, NodeId node) {
  if (!connection.configuration) return {};
  for (const config::Site& site : connection.configuration->sites) {
    if (std::ranges::count(site.nodes, node) != 0) return site.name;
  }
  return {};
}

// Passes each answer on whole, because a node of another release may have other fields.
Json nodes_json(const Connection& connection, const std::vector<NodeReport>& nodes) {
  Json list = Json::array();
  for (std::size_t endpoint = 0; endpoint < nodes.size(); ++endpoint) {
    const NodeReport& node = nodes[endpoint];
    Json& json = list.emplace_back(connection.identity(endpoint));
    if (!node.process.empty()) json["process"] = node.process;
    if (!node.etcd_front.empty()) json["etcd_front"] = node.etcd_front;
    if (const std::string site = site_of(connection, NodeId(node.node)); !site.empty())
      json["site"] = site;
    json["reachable"] = node.is_reachable;
    if (node.is_parsed) json.update(parse(node.answer));
    if (!node.is_reachable) json["error"] = node.error;
    json["unheard"] = unheard_by(node, nodes);
  }
  return list;
}

// A front that runs may still refuse every client. Only a majority can tell that.
void mark_locked_fronts(const Connection& connection, std::vector<NodeReport>& nodes) {
  const auto has_front = [](const NodeReport& node) { return node.etcd_front == "running"; };
  if (std::ranges::none_of(nodes, has_front)) return;
  if (!health::assess(nodes).takes_writes.value_or(false)) return;
  const auto access = read_front_access(connection);
  if (!access || !access->serves_nobody) return;
  say(access->text);
  for (NodeReport& node : nodes) node.is_front_locked = has_front(node);
}

void hint_at_halted_nodes(const std::vector<NodeReport>& nodes) {
  const auto any_is = [&nodes](std::string_view state) {
    return std::ranges::any_of(nodes, [state](const NodeReport& node) {
      return !node.is_reachable && node.process == state;
    });
  };
  if (any_is("stopped"))
    say("To start stopped nodes, run `paxledger up`, or start their service if they have one.");
  if (any_is("paused")) say("To resume paused nodes, run `paxledger fault heal`.");
}

// The connection has the nodes as they run, so this reads the file itself.
void compare_with_file(const CommonOptions& options, std::vector<NodeReport>& nodes) {
  if (!options.endpoints.empty() || is_piped(options)) return;
  const auto file = read_configuration(options);
  if (!file || !file->secret_key.empty()) return;
  for (const std::string& text : local_cluster::unapplied_edits(*file)) warn_once(text);
  for (NodeReport& node : nodes) {
    if (file->find(NodeId(node.node)) == nullptr) node.is_joining = false;
  }
}

// All other problems are advice, since the cluster does its work.
ExitCode exit_code_of(const health::Health& health, const health::BusReport& bus) {
  if (!health.serves_reads || !health.takes_writes.value_or(false)) return ExitCode::no_quorum;
  const bool has_etcd_fronts =
      std::ranges::count(health.attention, "front_down", &health::Health::Problem::kind) == 0;
  return has_etcd_fronts && all_fronts_run(bus) ? ExitCode::ok : ExitCode::other;
}

struct StatusArguments {
  Duration wait{};
  BusArguments bus;
};

Result<ExitCode> show_status(const CommonOptions& options, Connection& connection,
                             const StatusArguments& arguments) {
  if (arguments.bus.wants_metrics) return print_subscriber_metrics(connection);
  if (arguments.wait > Duration::zero()) RETURN_IF_ERROR(await_voters(connection, arguments.wait));
  auto nodes = node_status(connection);
  find_small_answers(connection, nodes);
  mark_locked_fronts(connection, nodes);
  if (connection.configuration) {
    health::add_users_refused_by_fronts(*connection.configuration, nodes);
  }
  for (const NodeReport& node : nodes) {
    if (!node.is_reachable) continue;
    const auto fits = local_cluster::check_peer_protocol(NodeId(node.node), node);
    if (!fits) std::cerr << "warning: " << escape_message(fits.error().message) << "\n";
  }
  compare_with_file(options, nodes);
  Json json{{"nodes", nodes_json(connection, nodes)}};
  health::Health health = health::assess(nodes);
  ASSIGN_OR_RETURN(bus, read_bus(connection, arguments.bus, health));
  health::assess_bus(bus, health);
  std::vector<health::Restarts> restarts;
  if (connection.configuration) restarts = local_cluster::count_restarts(*connection.configuration);
  health::assess_restarts(restarts, health);
  for (const auto& voter : health.unlisted) {
    json["nodes"].push_back({{"endpoint", ""},
                             {"node", voter.node},
                             {"reachable", false},
                             {"error", unlisted_text(voter)},
                             {"unheard", Json::array()},
                             {"heard", voter.heard}});
  }
  json.update(parse(health::to_json(health)));
  const std::vector<std::string> faults = injected_faults(connection, nodes);
  json["faults"] = faults;
  json["restarts"] = parse(health::restarts_json(restarts));
  const std::string version = health.version_text.empty() ? "" : health.version_text + "\n";
  print(options, json,
        status_table(connection, nodes, health) + "\n" + bus_text(health) +
            experiment_text(connection, faults) + upkeep_text(health.upkeep) + disk_text(nodes) +
            version + escape_message(health::summary_lines(health)));
  if (!options.json()) {
    std::cout.flush();
    hint_at_halted_nodes(nodes);
  }
  return exit_code_of(health, bus);
}

}  // namespace

void add_status_command(CommandLine& line) {
  const auto arguments = std::make_shared<StatusArguments>();
  Command& command = line.add("status", "Show every node, and whether the cluster takes writes",
                              show_status, arguments);
  command.option("--wait", arguments->wait, "First wait so long for every voter to vote, or fail");
  add_bus_options(command, arguments->bus);
  command.example("Check the cluster", "paxledger status")
      .example("Wait until the next node may be restarted", "paxledger status --wait 10m")
      .example("Check it in a script", "paxledger status -o json");
}

}  // namespace paxledger::cli
