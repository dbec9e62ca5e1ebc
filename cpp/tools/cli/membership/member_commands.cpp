// member list, lead, keys, trust, add, replace, remove and renew-key.
//
// A cluster has two lists. The voters are changed through the leader
// (operations/local_cluster/voters.hpp). A secured cluster also replicates the addresses and keys
// of its nodes (client/membership/node_list.hpp), and refuses a node that is missing there.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <memory>
#include <set>
#include <thread>
#include <utility>

#include "base/os/sync.hpp"
#include "base/try.hpp"
#include "client/membership/node_list.hpp"
#include "client/proofs/signer_keys.hpp"
#include "network/net/key_file.hpp"
#include "operations/admin/token.hpp"
#include "operations/health/upkeep_health.hpp"
#include "operations/local_cluster/move_lead.hpp"
#include "operations/local_cluster/voters.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/membership/lead.hpp"
#include "tools/cli/membership/move_command.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

using local_cluster::Voters;

Duration max_wait_of(const CommonOptions& options) {
  return options.timeout > Duration::zero() ? options.timeout : std::chrono::seconds(5);
}

// Each node reads only its own file, and only when it starts.
void warn_of_other_preference(const Connection& connection, const local_cluster::Leader& leader) {
  if (!connection.configuration) return;
  for (const auto& node : leader.nodes) {
    const bool is_named = connection.configuration->preferred_leaders.contains(NodeId(node.id));
    if (!is_named || !node.heard || node.is_preferred) continue;
    say(fmt::format(
        "warning: prefer_leader names node {}, but that node does not say so; put the setting "
        "into the cluster.yaml of its machine, and restart it",
        node.id));
  }
}

Result<ExitCode> list(const CommonOptions& options, Connection& connection) {
  ASSIGN_OR_RETURN(leader, local_cluster::find_leader(*connection.client));
  warn_of_other_preference(connection, leader);
  const std::uint32_t leads = leader.nodes.front().id;
  const std::uint64_t height = leader.nodes.front().height;
  std::sort(leader.nodes.begin(), leader.nodes.end());
  Rows rows = {{"NODE", "VOTES", "BEHIND", "STATE"}};
  Json members = Json::array();
  for (const auto& node : leader.nodes) {
    const bool votes = leader.voters.contains(node.id);
    const std::uint64_t behind = height - std::min(height, node.height);
    std::string state = node.heard ? "follows" : "cannot be reached";
    if (node.is_starved) state = "gets no data";
    if (node.id == leads) state = "leads";
    members.push_back({{"node", node.id},
                       {"votes", votes},
                       {"behind", behind},
                       {"state", state},
                       {"preferred", node.is_preferred}});
    if (node.is_preferred) state += ", preferred";
    rows.push_back(
        {fmt::format("node {}", node.id), votes ? "yes" : "no", std::to_string(behind), state});
  }
  return print(options, {{"epoch", leader.epoch}, {"members", members}}, format_table(rows));
}

Result<ExitCode> print_keys(const CommonOptions& options, Connection& connection) {
  ASSIGN_OR_RETURN(keys, client::fetch_keys(*connection.client));
  const std::string text = ledger::to_text(keys);
  std::set<std::string> in_use;
  for (const auto& status : connection.ask("status", *connection.select(std::nullopt))) {
    in_use.insert(status_in(status).signing_key);
  }
  Json json{{"keys", Json::array()}, {"unconfirmed", Json::array()}, {"text", text}};
  for (const auto& [node, key] : keys.keys) {
    const std::string line = ledger::verifier_key(node, key);
    json["keys"].push_back({{"node", node.value()}, {"key", line}});
    if (in_use.contains(line)) continue;
    json["unconfirmed"].push_back(node.value());
    std::cerr << fmt::format(
        "warning: node {} did not confirm its key, which may be revoked or a placeholder; run this "
        "again when the node can be reached\n",
        node.value());
  }
  return print(options, json, text);
}

struct TrustArguments {
  std::string keys;  // a cluster.pub
  std::string file;  // empty: that of the command line
};

Result<ExitCode> trust_keys(const CommonOptions& options, TrustArguments arguments) {
  ASSIGN_OR_RETURN(keys, client::read_keys(arguments.keys));
  if (arguments.file.empty()) {
    ASSIGN_OR_RETURN(connection, connect(options));
    ASSIGN_OR_RETURN(file, connection.trust_file());
    arguments.file = file;
  }
  RETURN_IF_ERROR(client::replace_trusted_keys(arguments.file, keys));
  return print(options, {{"trust_file", arguments.file}}, "replaced the keys in " + arguments.file);
}

Result<ExitCode> change(const CommonOptions& options, const local_cluster::EditVoters& edit) {
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(voters,
                   local_cluster::change_voters(*connection.client, max_wait_of(options), edit));
  return print(options, {{"voters", voters}},
               fmt::format("the voters are now {}", fmt::join(voters, ", ")));
}

Result<Connection> connect_to_secured(const CommonOptions& options) {
  ASSIGN_OR_RETURN(connection, connect(options));
  if (connection.configuration && connection.configuration->has_keys()) return connection;
  return Error{ErrorCode::configuration,
               "machines can join only a secured cluster; create one with `paxledger init` in an "
               "empty folder, as docs/guide/machines.md shows"};
}

Result<ExitCode> print_invitation(const CommonOptions& options, const Connection& connection,
                                  std::uint32_t node) {
  ASSIGN_OR_RETURN(command, admin::invite(*connection.client, *connection.configuration, node));
  return print(options, {{"command", command}},
               "run this on the new machine within an hour:\n\n" + command);
}

Result<ExitCode> add(const CommonOptions& options, const Voters& nodes) {
  if (!nodes.empty()) {
    return change(options,
                  [&](Voters& voters, const auto&) { voters.insert(nodes.begin(), nodes.end()); });
  }
  ASSIGN_OR_RETURN(connection, connect_to_secured(options));
  return print_invitation(options, connection, 0);
}

bool has_node(const local_cluster::Leader& leader, std::uint32_t node) {
  return std::ranges::count(leader.nodes, node, &local_cluster::Leader::Node::id) > 0;
}

// Errors: bad_request (there is no such node); no_quorum, if the cluster cannot serve without it.
Result<void> check_dispensable(const local_cluster::Leader& leader, std::uint32_t node) {
  const Voters& voters = leader.voters;
  if (!has_node(leader, node)) {
    return Error{ErrorCode::bad_request,
                 fmt::format("there is no node {}; `paxledger member add` adds a machine", node)};
  }
  const auto others =
      std::count_if(leader.nodes.begin(), leader.nodes.end(), [&](const auto& each) {
        return each.id != node && each.heard && !each.is_starved && voters.contains(each.id);
      });
  if (!voters.contains(node) || static_cast<std::size_t>(others) > voters.size() / 2) return {};
  return Error{ErrorCode::no_quorum,
               fmt::format("without node {} only {} of {} voters can be reached, which is not a "
                           "majority; start the others first, and see `paxledger status`",
                           node, others, voters.size())};
}

Result<void> remove_from_list(Connection& connection, std::uint32_t node) {
  const auto erase_node = [node](config::Configuration& configuration) -> Result<void> {
    std::erase_if(configuration.nodes,
                  [node](const auto& each) { return each.id == NodeId(node); });
    return {};
  };
  ASSIGN_OR_RETURN(
      changed, membership::change_nodes(*connection.client, *connection.configuration, erase_node));
  // The next command needs the new list. This machine's node would store it only a moment later.
  if (changed.secret_key.empty()) (void)membership::store_nodes(changed);
  return {};
}

// The cluster refuses a removed node's key at once, so a command with that key would get no answer.
Result<void> check_elsewhere(const Connection& connection, std::uint32_t node) {
  if (!connection.configuration || !connection.configuration->has_keys() ||
      connection.configuration->nodes_here() != std::vector{NodeId(node)}) {
    return {};
  }
  return Error{ErrorCode::configuration,
               fmt::format("node {} is on this machine; run this command on another one", node)};
}

struct LeavingNode {
  std::uint32_t id = 0;
  bool is_confirmed = false;
};

std::optional<std::string> ask_for_last_copy(Connection& connection, std::uint32_t node) {
  health::NodeReports reports;
  std::vector<health::NodeReport> list;
  for (const auto& answer : connection.ask("status", *connection.select(std::nullopt))) {
    if (!answer.ok()) continue;
    const health::NodeReport report{status_in(answer), /*is_reachable=*/true};
    reports[report.node] = report;
    list.push_back(report);
  }
  if (auto warning = health::last_copy_warning(reports, node)) return warning;
  return health::missing_messages_warning(list, {node});
}

// Refuses if history may leave the cluster with the node, or if another node still needs kept
// messages, unless the user confirms that.
Result<void> check_last_copy(Connection& connection, const LeavingNode& leaving) {
  // A node that has just started needs a moment to learn what its peers hold.
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  auto warning = ask_for_last_copy(connection, leaving.id);
  while (warning && !leaving.is_confirmed && std::chrono::steady_clock::now() < until) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    warning = ask_for_last_copy(connection, leaving.id);
  }
  if (!warning) return {};
  const std::string advice =
      "To keep the history and all messages, let all nodes run until `paxledger status` shows 2 "
      "copies, and that all nodes are ready.";
  const bool is_attended = ::isatty(STDIN_FILENO) == 1 && ::isatty(STDERR_FILENO) == 1;
  if (!leaving.is_confirmed && !is_attended) {
    return Error{ErrorCode::bad_request,
                 fmt::format("{}. {} To give it up, add --yes", *warning, advice)};
  }
  std::cerr << "warning: " << escape_message(*warning) << "; keep its data directory\n";
  if (leaving.is_confirmed) return {};
  return confirm(advice);
}

Result<ExitCode> replace(const CommonOptions& options, const LeavingNode& leaving) {
  const std::uint32_t node = leaving.id;
  ASSIGN_OR_RETURN(connection, connect_to_secured(options));
  RETURN_IF_ERROR(check_elsewhere(connection, node));
  ASSIGN_OR_RETURN(leader, local_cluster::find_leader(*connection.client));
  RETURN_IF_ERROR(check_dispensable(leader, node));
  RETURN_IF_ERROR(check_last_copy(connection, leaving));
  RETURN_IF_ERROR(remove_from_list(connection, node));
  return print_invitation(options, connection, node);
}

Result<ExitCode> remove(const CommonOptions& options, Connection& connection,
                        const LeavingNode& leaving) {
  const std::uint32_t node = leaving.id;
  RETURN_IF_ERROR(check_elsewhere(connection, node));
  ASSIGN_OR_RETURN(leader, local_cluster::find_leader(*connection.client));
  if (!has_node(leader, node) && !leader.voters.contains(node)) {
    return Error{ErrorCode::bad_request,
                 fmt::format("there is no node {}; `paxledger member list` shows the nodes", node)};
  }
  RETURN_IF_ERROR(check_last_copy(connection, leaving));
  ASSIGN_OR_RETURN(removed,
                   change(options, [=](Voters& voters, const auto&) { voters.erase(node); }));
  if (!connection.configuration || !connection.configuration->has_keys()) return removed;
  RETURN_IF_ERROR(remove_from_list(connection, node));
  return removed;
}

// The others accept the new key at once, and this node uses it after its restart. If an earlier try
// was interrupted in between, they accept only the new key.
Result<ExitCode> renew_key(const CommonOptions& options) {
  RETURN_IF_ERROR(check_is_file(options));
  ASSIGN_OR_RETURN(connection, connect_to_secured(options));
  const config::Configuration& configuration = *connection.configuration;
  const auto here = configuration.nodes_here();
  if (here.size() != 1) {
    return Error{ErrorCode::configuration, "run this on the machine of the node"};
  }
  const NodeId node = here.front();
  const auto file = configuration.secret_key_file(node);
  const std::string next = file.string() + ".new";
  const bool was_interrupted = std::filesystem::exists(next);
  ASSIGN_OR_RETURN(keys, net::read_or_make_key(next));
  if (was_interrupted) {
    ASSIGN_OR_RETURN(client, membership::connect_with(configuration, keys.secret_key));
    if (client->admin("status").get().ok()) connection.client = std::move(client);
  }
  ASSIGN_OR_RETURN(changed,
                   membership::change_nodes(*connection.client, configuration,
                                            [&](config::Configuration& nodes) -> Result<void> {
                                              for (auto& each : nodes.nodes) {
                                                if (each.id == node) each.key = keys.public_key;
                                              }
                                              return {};
                                            }));
  // Until it hears of the change, the node would start with its old key.
  RETURN_IF_ERROR(membership::store_nodes(changed));
  std::error_code error;
  std::filesystem::rename(next, file, error);
  if (error) return Error{ErrorCode::io, "cannot write " + file.string() + ": " + error.message()};
  RETURN_IF_ERROR(os::sync_folder_of(file));
  ASSIGN_OR_RETURN(cluster, local_cluster(options));  // loads the new key
  const bool is_service = cluster->process(node).pid == 0;
  if (!is_service) RETURN_IF_ERROR(cluster->restart(node));
  return print(options, {{"node", node.value()}, {"key", keys.public_key}},
               fmt::format("node {} has a new key{}", node.value(),
                           is_service ? "; restart its service now" : ""));
}

void add_lead_command(CommandLine& line) {
  const auto node = std::make_shared<std::uint32_t>();
  Command& command = line.add("member lead", "Let a node lead", lead, node);
  command.option("node", *node, "Its id").required();
  command.notes = "To keep the lead at certain nodes, set prefer_leader in cluster.yaml.";
  command.example("Move the lead before the maintenance of a machine", "paxledger member lead 3");
}

}  // namespace

Result<ExitCode> lead(const CommonOptions& options, Connection& connection, std::uint32_t node) {
  const auto outcome =
      local_cluster::move_lead(*connection.client, NodeId(node), max_wait_of(options));
  // The exit code of compare_failed is for the revisions of keys.
  if (!outcome && outcome.error().code == ErrorCode::compare_failed)
    return Error{ErrorCode::bad_request, outcome.error().message};
  if (!outcome) return outcome.error();
  const local_cluster::MovedLead& moved = *outcome;
  Json json{{"leader", node}, {"previous", moved.previous}, {"warnings", Json::array()}};
  if (!moved.warning.empty()) {
    say("warning: " + moved.warning);
    json["warnings"].push_back(moved.warning);
  }
  return print(
      options, json,
      fmt::format("node {} {}", node, moved.previous == node ? "already leads" : "leads now"));
}

void add_member_commands(CommandLine& line) {
  line.program.command("member", "Show and change the nodes of the cluster");
  line.add("member list", "Show which nodes vote", list)
      .example("List the nodes", "paxledger member list");
  add_lead_command(line);
  line.add("member keys", "Print the keys that sign checkpoints, to keep as cluster.pub",
           print_keys)
      .example("Save them, to verify proofs and backups", "paxledger member keys > cluster.pub");

  const auto trust = std::make_shared<TrustArguments>();
  Command& trusting =
      line.add("member trust", "Replace the keys that verified reads remember", trust_keys, trust);
  trusting.option("keys", trust->keys, "File of `paxledger member keys`").input().required();
  trusting
      .option("--trust-file", trust->file, "The trust file of a Python client [the command's own]")
      .path();
  trusting.example("Trust the keys after a change of nodes", "paxledger member trust cluster.pub");

  const auto nodes = std::make_shared<std::vector<std::uint32_t>>();
  const auto add_nodes = [nodes](const CommonOptions& options) {
    return add(options, Voters(nodes->begin(), nodes->end()));
  };
  Command& adding =
      line.add("member add", "Print the command with which a new machine joins; or let nodes vote",
               add_nodes);
  adding.option("node", *nodes, "Ids of nodes that do not vote yet");
  adding.example("Invite a machine", "paxledger member add");

  const auto leaving = std::make_shared<LeavingNode>();
  Command& replacing =
      line.add("member replace",
               "Cut a node off, and print the command with which another machine takes its place",
               replace, leaving);
  replacing.example("Replace a machine that was lost", "paxledger member replace 3");
  Command& removing = line.add("member remove", "Remove a node from the cluster", remove, leaving);
  removing.example("Shrink the cluster", "paxledger member remove 3");
  for (Command* const each : {&replacing, &removing}) {
    each->option("node", leaving->id, "Its id").required();
    each->option(
        "-y,--yes", leaving->is_confirmed,
        "Go on even if it has the last copy of some history, or another node lacks messages");
  }

  add_move_command(line);
  line.add("member renew-key", "Give the node of this machine a new secret key, and restart it",
           renew_key)
      .example("Rotate the key", "paxledger member renew-key");
}

}  // namespace paxledger::cli
