#include "cli/cluster/status_command.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iostream>

#include "cli/terminal.hpp"
#include "control/health.hpp"
#include "control/start_plan.hpp"
#include "json/text.hpp"

namespace paxledger::cli {
namespace {

// The nodes that answer, but not this one. A majority may then be less than it seems.
std::vector<std::uint32_t> unheard_by(const Json& node, const std::vector<Json>& nodes) {
  std::vector<std::uint32_t> unheard;
  for (const Json& peer : node.value("peers", Json::array())) {
    const auto id = get_or(peer, "node", std::uint32_t{0});
    const bool answers = std::any_of(nodes.begin(), nodes.end(), [&](const Json& each) {
      return get_or(each, "reachable", false) && get_or(each, "node", std::uint32_t{0}) == id;
    });
    if (answers && !get_or(peer, "heard", false)) unheard.push_back(id);
  }
  return unheard;
}

const char* unlisted_text(const control::Health::UnlistedVoter& voter) {
  return voter.heard ? "not asked; another node hears it" : "not asked; down or cut off";
}

std::string state_text(const Json& node) {
  if (!get_or(node, "reachable", false)) {
    const auto process = get_or(node, "process", std::string("running"));
    return process == "running" ? get_or(node, "error", std::string()) : process;
  }
  std::string text = is_ready(node) ? "ready" : get_or(node, "not_ready_reason", std::string("?"));
  if (get_or(node, "non_voting", false)) text += ", non-voting";
  if (get_or(node, "directory_deleted", false)) {
    text += ", directory deleted";
  } else if (get_or(node, "disk_full", false)) {
    text += ", disk full";
  }
  if (!node.value("holes", Json()).empty()) text += ", history incomplete";
  if (get_or(node, "disk_stalled", false)) {
    text += fmt::format(", disk stalled for {} s",
                        get_or(node, "disk_wait_ms", std::uint64_t{0}) / 1000);
  }
  if (const Json lost = node.value("lost_writes", Json()); !lost.is_null()) {
    text += fmt::format(", keeps blocks up to height {} that the majority lacks",
                        get_or(lost, "height", std::uint64_t{0}));
  }
  const auto damage = get_or(node, "damage", std::string());
  if (!damage.empty() && is_ready(node)) text += ", damage: " + damage;
  for (const auto peer : node.value("unheard", std::vector<std::uint32_t>())) {
    text += fmt::format(", does not hear node {}", peer);
  }
  return escape_message(text);
}

std::string status_table(const Connection& connection, const std::vector<Json>& nodes,
                         const control::Health& health) {
  std::uint64_t top = 0;
  for (const Json& node : nodes) top = std::max(top, get_or(node, "height", std::uint64_t{0}));
  for (const auto& voter : health.unlisted) top = std::max(top, voter.height);
  Rows rows = {
      {"NODE", "ROLE", "BALLOT", "HEIGHT", "HEAD", "LAG", "KEYS", "UPTIME", "PROGRAM", "STATE"}};
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const Json& node = nodes[i];
    if (!get_or(node, "reachable", false)) {
      rows.push_back(
          {connection.name(i), "-", "-", "-", "-", "-", "-", "-", "-", state_text(node)});
      continue;
    }
    const auto height = get_or(node, "height", std::uint64_t{0});
    const auto uptime = static_cast<std::int64_t>(get_or(node, "uptime_s", 0.0));
    rows.push_back(
        {fmt::format("node {}", get_or(node, "node", std::uint32_t{0})),
         get_or(node, "role", std::string("?")), get_or(node, "ballot", std::string("?")),
         std::to_string(height), get_or(node, "head", std::string()).substr(0, kHashDigits),
         std::to_string(top - height), std::to_string(get_or(node, "keys", std::uint64_t{0})),
         fmt::format("{}d {:02}:{:02}:{:02}", uptime / 86400, uptime / 3600 % 24, uptime / 60 % 60,
                     uptime % 60),
         escape(get_or(node, "version", std::string("?"))), state_text(node)});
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

// Of the node whose disk will be full first.
std::string disk_text(std::vector<Json> nodes) {
  std::erase_if(nodes, [](const Json& node) { return get_or(node, "directory_deleted", false); });
  const auto bytes = [](const Json& node, const char* name) {
    return get_or(node, name, std::uint64_t{0});
  };
  const auto first = std::ranges::min_element(nodes, {}, [&](const Json& node) {
    const std::uint64_t growth = std::max<std::uint64_t>(bytes(node, "growth_bytes_per_day"), 1);
    return std::pair(!node.contains("disk_free_bytes"), bytes(node, "disk_free_bytes") / growth);
  });
  if (first == nodes.end() || !first->contains("disk_free_bytes")) return {};
  return fmt::format("Node {} has {} of blocks, grows by {} a day, and has {} free.\n",
                     bytes(*first, "node"), format_size(bytes(*first, "history_bytes")),
                     format_size(bytes(*first, "growth_bytes_per_day")),
                     format_size(bytes(*first, "disk_free_bytes")));
}

std::string upkeep_text(const control::Health::Upkeep& upkeep) {
  std::string lines;
  for (const auto& [topic, text] : upkeep.lines) lines += fmt::format("{:<10}{}\n", topic, text);
  return lines.empty() ? "" : escape_message(lines) + "\n";
}

Result<ExitCode> show_status(const CommonOptions& options, Connection& connection) {
  const auto nodes = node_status(connection);
  for (const Json& node : nodes) {
    if (!get_or(node, "reachable", false)) continue;
    const auto fits =
        control::check_peer_protocol(NodeId(get_or(node, "node", 0U)), json::to_text(node));
    if (!fits) std::cerr << "warning: " << escape_message(fits.error().message) << "\n";
  }
  Json json{{"nodes", nodes}};
  const control::Health health = control::assess(dump(json["nodes"]));
  for (const auto& voter : health.unlisted) {
    json["nodes"].push_back({{"endpoint", ""},
                             {"node", voter.node},
                             {"reachable", false},
                             {"error", unlisted_text(voter)},
                             {"unheard", Json::array()},
                             {"heard", voter.heard}});
  }
  json.update(parse(control::to_json(health)));
  const std::string version = health.version_text.empty() ? "" : health.version_text + "\n";
  print(options, json,
        status_table(connection, nodes, health) + "\n" + upkeep_text(health.upkeep) +
            disk_text(nodes) + version + escape_message(health.summary()));
  return std::any_of(nodes.begin(), nodes.end(), is_ready) ? ExitCode::ok : ExitCode::no_quorum;
}

}  // namespace

std::vector<Json> node_status(Connection& connection) {
  const auto endpoints = *connection.select(std::nullopt);
  const auto answers = connection.ask("status", endpoints);
  std::optional<control::LocalCluster> local;
  if (connection.configuration) {
    local.emplace(*connection.configuration, std::filesystem::path());
  }
  const auto is_here = [&](NodeId id) {
    const auto here = connection.configuration->nodes_here();
    return std::find(here.begin(), here.end(), id) != here.end();
  };
  std::map<NodeId, control::ProcessState> fronts;
  if (local) fronts = control::front_states(*connection.configuration);
  std::vector<Json> nodes;
  for (const std::size_t endpoint : endpoints) {
    Json& node = nodes.emplace_back(connection.identity(endpoint));
    if (local) {
      const NodeId id = connection.configuration->nodes[endpoint].id;
      if (is_here(id)) node["process"] = control::to_string(local->process(id).state);
      if (fronts.contains(id)) node["etcd_front"] = control::to_string(fronts.at(id));
    }
    node["reachable"] = answers[endpoint].ok();
    if (answers[endpoint].ok()) {
      node.update(parse(answers[endpoint].value.view()));
    } else {
      node["error"] = no_answer_reason(answers[endpoint].error());
    }
  }
  for (Json& node : nodes) node["unheard"] = unheard_by(node, nodes);
  return nodes;
}

bool is_ready(const Json& node) {
  return get_or(node, "ready", false);
}

bool is_stopped(const Json& node) {
  return !get_or(node, "reachable", false) && get_or(node, "process", std::string()) == "stopped";
}

void add_status_command(CommandLine& line) {
  line.add("status", "Show every node, and whether the cluster takes writes", show_status)
      .example("Check the cluster", "paxledger status")
      .example("Check it in a script", "paxledger status -o json");
}

}  // namespace paxledger::cli
