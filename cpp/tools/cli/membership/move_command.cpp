#include "tools/cli/membership/move_command.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <memory>
#include <thread>
#include <utility>

#include "base/try.hpp"
#include "client/membership/node_list.hpp"
#include "operations/admin/own_address.hpp"
#include "operations/local_cluster/voters.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/membership/ports.hpp"

namespace paxledger::cli {
namespace {

struct MoveArguments {
  std::vector<std::string> nodes;  // each NODE=HOST
  admin::Ports ports;
};

// Returns the named nodes, with their new addresses. Errors: configuration.
Result<std::vector<config::NodeEntry>> destinations(const config::Configuration& known,
                                                    const MoveArguments& arguments) {
  std::vector<config::NodeEntry> nodes;
  for (const std::string& text : arguments.nodes) {
    const auto invalid = [&](std::string_view why) {
      return Error{ErrorCode::configuration, fmt::format("invalid move '{}': {}", text, why)};
    };
    std::uint32_t id = 0;
    const auto [end, error] = std::from_chars(text.c_str(), text.c_str() + text.size(), id);
    if (error != std::errc() || *end != '=') return invalid("expected NODE=HOST, as in 3=10.0.1.3");
    const config::NodeEntry* const old = known.find(NodeId(id));
    if (old == nullptr) return invalid("there is no such node; `paxledger status` shows them");
    if (config::find_node(nodes, old->id) != nullptr) return invalid("the node is named twice");
    ASSIGN_OR_RETURN(host, admin::typed_host(end + 1));
    config::NodeEntry node = arguments.ports.applied_to(*old);
    node.peer.host = node.client.host = host;
    if (node.peer.is_wildcard() || (node.peer.is_loopback() && !old->peer.is_loopback())) {
      return invalid("other machines cannot reach that address");
    }
    const bool follows = old->http.host == old->peer.host || old->http.host == old->client.host;
    if (follows && !old->http.is_loopback()) node.http.host = host;
    nodes.push_back(std::move(node));
  }
  return nodes;
}

void set_addresses(config::Configuration& list, const std::vector<config::NodeEntry>& moved) {
  for (const config::NodeEntry& wanted : moved) {
    const auto node = std::find_if(list.nodes.begin(), list.nodes.end(),
                                   [&](const auto& each) { return each.id == wanted.id; });
    if (node == list.nodes.end()) continue;  // it was removed while this machine was down
    *node = {node->id, wanted.peer, wanted.client, wanted.http, node->key};
  }
}

// Finds out which nodes answer at the addresses of a connection.
struct Census {
  local_cluster::Voters answering;
  // Both are empty unless the cluster serves.
  local_cluster::Voters voters;
  local_cluster::Voters heard;  // by a node that serves

  explicit Census(Connection& connection) {
    for (const auto& answer : connection.ask("status", *connection.select(std::nullopt))) {
      if (!answer.ok()) continue;
      const client::NodeStatus status = status_in(answer);
      answering.insert(status.node);
      if (!status.is_serving()) continue;
      voters = local_cluster::Voters(status.voters.begin(), status.voters.end());
      heard.insert(status.node);
      for (const client::PeerView& peer : status.peers) {
        if (peer.is_heard()) heard.insert(peer.node);
      }
    }
  }
};

// Returns the census at the new addresses, and the one at which the cluster serves, if any. A
// cluster that elects a leader is not down, so this waits while a majority answers and none serves.
std::pair<Census, Census> take_census(Connection& before, Connection& after) {
  const Duration elections =
      std::clamp<Duration>(10 * before.configuration->timing.election_timeout,
                           std::chrono::seconds(5), std::chrono::minutes(1));
  const auto until = std::chrono::steady_clock::now() + elections;
  for (;;) {
    Census there(after);
    Census serving = there.voters.empty() ? Census(before) : there;
    const std::size_t answering = std::max(there.answering.size(), serving.answering.size());
    if (!serving.voters.empty() || answering <= before.configuration->nodes.size() / 2 ||
        std::chrono::steady_clock::now() >= until) {
      return {std::move(there), std::move(serving)};
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

// Changes the replicated list and returns it, or nothing if the cluster does not serve. Errors:
// no_quorum, if it would stop serving.
Result<std::optional<config::Configuration>> move_in_list(
    Connection& before, Connection& after, const std::vector<config::NodeEntry>& moved) {
  const auto both = take_census(before, after);
  const Census& there = both.first;
  const bool serves_there = !there.voters.empty();
  const Census& census = both.second;
  if (census.voters.empty()) return std::optional<config::Configuration>();
  const auto edit = [&](config::Configuration& list) -> Result<void> {
    const std::vector<config::NodeEntry> old = list.nodes;
    set_addresses(list, moved);
    const auto is_reached = [&](std::uint32_t id) {
      const config::NodeEntry* const node = config::find_node(old, NodeId(id));
      if (node == nullptr) return false;
      const config::NodeEntry& next = *list.find(node->id);
      if (next.peer == node->peer) return census.heard.contains(id);
      return next.peer.port == node->peer.port && there.answering.contains(id);
    };
    const auto reached = static_cast<std::size_t>(std::ranges::count_if(census.voters, is_reached));
    const std::size_t voters = census.voters.size();
    if (list.nodes == old || voters == 1 || reached > voters / 2) return {};
    return Error{ErrorCode::no_quorum,
                 fmt::format("after this move only {} of {} voters could be reached, which is not "
                             "a majority; move one node after another, or stop all nodes first",
                             reached, voters)};
  };
  ASSIGN_OR_RETURN(list, membership::change_nodes(*(serves_there ? after : before).client,
                                                  *before.configuration, edit));
  return std::optional(std::move(list));
}

// Stores the move on this machine: as the new list, or else as a note for its node.
Result<void> note_move(const config::Configuration& known,
                       const std::optional<config::Configuration>& list,
                       const std::vector<config::NodeEntry>& moved) {
  if (list) RETURN_IF_ERROR(membership::store_nodes(*list));
  config::AddressBook book = known.book;
  // From here on, an address of cluster.yaml that differs is outdated, not edited.
  book.seen = known.written_nodes;
  book.seen_version = known.written_version;
  for (const config::NodeEntry& node : moved) {
    if (list) {
      std::erase_if(book.moves, [&](const config::Move& move) { return move.to.id == node.id; });
    } else {
      book.add(*known.find(node.id), node);
    }
  }
  return book.write(known.book_file());
}

// Restarts the nodes of this machine that run with other addresses. Returns what is left to do.
Result<std::string> restart_moved(const CommonOptions& options, const config::Configuration& known,
                                  bool is_listed) {
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  const config::Configuration& now = cluster->configuration();
  std::string advice;
  for (const NodeId id : now.nodes_here()) {
    // A running node follows the list, except for its own ports and the moves that it started with.
    const bool has_moved = known.find(id) == nullptr || *known.find(id) != *now.find(id);
    const bool has_notes = !is_listed || !known.book.moves.empty();
    if (!has_moved && !(has_notes && known.nodes != now.nodes)) continue;
    if (const auto local = net::resolve_local(now.listening(id).peer); !local) {
      advice += fmt::format(
          "\n{}. Start or restart node {} once it is; behind address "
          "translation, write `listen: 0.0.0.0` into {}",
          local.error().message, id.value(), now.file.filename().string());
    } else if (cluster->process(id).pid == 0) {
      advice +=
          fmt::format("\nnow start node {}: `paxledger up`, or restart its service", id.value());
    } else {
      RETURN_IF_ERROR(cluster->restart(id));
    }
  }
  return advice;
}

Result<ExitCode> move_nodes(const CommonOptions& options, const MoveArguments& arguments) {
  ASSIGN_OR_RETURN(before, connect(options));
  if (!before.data_dir.empty()) RETURN_IF_ERROR(check_is_file(options));
  if (!before.configuration || !before.configuration->has_keys()) {
    return Error{ErrorCode::configuration,
                 "this command needs the cluster.yaml of a secured cluster. Otherwise that "
                 "file alone has the addresses: run `paxledger down`, edit it, and `paxledger up`"};
  }
  const config::Configuration& known = *before.configuration;
  ASSIGN_OR_RETURN(moved, destinations(known, arguments));
  config::Configuration next = known;
  set_addresses(next, moved);
  RETURN_IF_ERROR(config::parse_configuration(next.nodes_text(), "the new list of nodes"));
  ASSIGN_OR_RETURN(client, membership::connect_with(next, before.client->options().secret_key));
  Connection after{next, std::move(client), before.status_timeout};
  ASSIGN_OR_RETURN(list, move_in_list(before, after, moved));

  const bool is_on_machine = known.secret_key.empty();
  if (!is_on_machine && !list) {
    return Error{ErrorCode::no_quorum,
                 "the cluster does not serve; run this command on each of its machines"};
  }
  Json nodes = Json::array();
  std::vector<std::string> lines;
  for (const config::NodeEntry& node : moved) {
    nodes.push_back({{"node", node.id.value()},
                     {"peer", node.peer.text()},
                     {"client", node.client.text()},
                     {"http", node.http.text()}});
    lines.push_back(fmt::format("node {} is at {}", node.id.value(), node.client.text()));
  }
  lines.emplace_back(list ? "the cluster has the change. Run this command also on each machine "
                            "that has moved or is down, unless it has run there"
                          : "the cluster does not serve, so only this machine has the change. Run "
                            "the same command on each other machine");
  std::string advice;
  if (is_on_machine) {
    RETURN_IF_ERROR(note_move(known, list, moved));
    ASSIGN_OR_RETURN(left_to_do, restart_moved(options, known, list.has_value()));
    advice = std::move(left_to_do);
  }
  return print(options, {{"nodes", nodes}, {"replicated", list.has_value()}},
               fmt::format("{}{}", fmt::join(lines, "\n"), advice));
}

}  // namespace

void add_move_command(CommandLine& line) {
  const auto arguments = std::make_shared<MoveArguments>();
  Command& command =
      line.add("member move", "Change the addresses of nodes, also while the cluster is down",
               move_nodes, arguments);
  command.option("moves", arguments->nodes, "Each NODE=HOST, such as 3=10.0.1.3").required();
  add_port_options(command, arguments->ports);
  command.example("Record the new address of machine 3", "paxledger member move 3=10.0.1.3");
}

}  // namespace paxledger::cli
