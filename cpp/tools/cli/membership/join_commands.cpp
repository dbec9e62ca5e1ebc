// init and join: they create a secured cluster of one node, and add machines to it.
//
// A token (nodes.hpp) holds the key of a temporary administrator. With it, `join` adds this machine
// to the replicated list of nodes, waits until the cluster reaches its port, withdraws the token,
// and writes cluster.yaml. Then it starts the node, and lets it vote. Every step can be repeated,
// so the same command continues an interrupted join.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <random>
#include <thread>
#include <utility>

#include "base/text.hpp"
#include "base/try.hpp"
#include "client/membership/node_list.hpp"
#include "core/kv/user.hpp"
#include "core/ledger/block.hpp"
#include "network/net/input_file.hpp"
#include "network/net/key_file.hpp"
#include "network/net/replace_file.hpp"
#include "tools/cli/cluster/first_configuration.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/membership/nodes.hpp"
#include "tools/cli/membership/own_address.hpp"
#include "tools/cli/membership/ports.hpp"
#include "tools/cli/terminal.hpp"
#include "tools/local_cluster/start_plan.hpp"
#include "tools/local_cluster/voters.hpp"

namespace paxledger::cli {
namespace {

using local_cluster::Voters;

struct Machine {
  std::string listen;
  std::string advertise;
  Ports ports;
  bool starts = true;
  Duration wait{0};
  bool has_wait = false;

  // A new node may have much to copy, but connections come soon or never.
  [[nodiscard]] Duration wait_for_node() const {
    return has_wait ? wait : std::chrono::minutes(10);
  }
  [[nodiscard]] Duration wait_for_peers() const {
    return has_wait ? wait : std::chrono::seconds(30);
  }

  [[nodiscard]] config::NodeEntry entry(const std::string& host, const std::string& key) const {
    return ports.applied_to(
        {NodeId(1), {host, 7201}, {host, kClientPort}, {"127.0.0.1", 7301}, key});
  }
};

Error exists_already(const config::Configuration& configuration) {
  return {ErrorCode::configuration,
          fmt::format("{} exists, so this machine belongs to a cluster already; `paxledger up` "
                      "starts its node. For a new node, use an empty folder",
                      configuration.file.string())};
}

// `note` is one more line of comment, or empty.
Result<void> write_configuration(const config::Configuration& configuration,
                                 const std::string& note = {}) {
  std::string text =
      "# The nodes of the cluster. When they change, this machine keeps the newest in "
      "data/nodes.yaml.\n" +
      (note.empty() ? "" : note + "\n") + configuration.nodes_text();
  if (!configuration.listen.empty()) text += "listen: \"" + configuration.listen + "\"\n";
  // Parse the text before writing it, because the name of the cluster may be invalid.
  ASSIGN_OR_RETURN(valid, config::parse_configuration(text, configuration.file));
  const config::AddressBook book{.seen = valid.nodes, .seen_version = valid.nodes_version};
  RETURN_IF_ERROR(book.write(configuration.book_file()));
  return net::replace_file(configuration.file, text);
}

Result<std::unique_ptr<local_cluster::LocalCluster>> start(const CommonOptions& options,
                                                           const Machine& machine) {
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  RETURN_IF_ERROR(cluster->up(machine.wait_for_node()));
  return cluster;
}

Result<ExitCode> init(const CommonOptions& options, const Machine& machine,
                      const std::string& name) {
  // The random part keeps clusters of one name apart.
  const std::string full_name = fmt::format("{}-{:08x}", name, std::random_device()());
  if (!config::is_plain_name(full_name)) {
    return Error{
        ErrorCode::configuration,
        fmt::format("--name: found '{}', expected 1 to 55 letters, digits, '-', '_' and '.'",
                    name)};
  }
  ASSIGN_OR_RETURN(configuration, new_configuration(options));
  if (std::filesystem::exists(configuration.file)) return exists_already(configuration);
  RETURN_IF_ERROR(check_no_node(configuration, false));
  ASSIGN_OR_RETURN(address, own_address(machine.listen, machine.advertise, {}));
  configuration.listen = address.listen;
  configuration.cluster = full_name;
  configuration.nodes_version = 1;
  ASSIGN_OR_RETURN(keys, net::read_or_make_key(configuration.secret_key_file(NodeId(1))));
  configuration.nodes = {machine.entry(address.host, keys.public_key)};
  RETURN_IF_ERROR(local_cluster::mark_uninitialized(configuration));
  RETURN_IF_ERROR(write_configuration(configuration));
  if (!machine.starts) {
    return print(options, {{"cluster", configuration.cluster}},
                 "start the node; then `paxledger member add` lets another machine join");
  }
  ASSIGN_OR_RETURN(cluster, start(options, machine));
  ASSIGN_OR_RETURN(connection, connect(options));
  Json commands = Json::array();
  std::string text =
      "node 1 is running. Run one of these commands on each of two other machines, "
      "within an hour:\n";
  for (int other = 0; other < 2; ++other) {
    ASSIGN_OR_RETURN(command, invite(*connection.client, *connection.configuration, 0));
    commands.push_back(command);
    text += "\n" + command + "\n";
  }
  return print(options, {{"cluster", configuration.cluster}, {"commands", commands}}, text);
}

// This file has the key during a join. By that key, a repeated join finds its earlier entry.
std::filesystem::path joining_key_file(const config::Configuration& configuration) {
  return configuration.data_dir / "joining.key";
}

// Adds `own` under the id that the token names, or a new one, or that of an earlier try.
Result<void> add_this_machine(config::Configuration& list, const Token& token, const Voters& voters,
                              config::NodeEntry own) {
  std::uint32_t id = token.node;
  if (const config::NodeEntry* const earlier = list.find_key(own.key)) {
    id = earlier->id.value();
    if (token.node != 0 && token.node != id) {
      return Error{ErrorCode::configuration,
                   fmt::format("this folder has begun to join as node {0}, but the token is for "
                               "node {1}; run `paxledger member remove {0}` on another machine",
                               id, token.node)};
    }
    std::erase_if(list.nodes, [&](const auto& each) { return each.key == own.key; });
  } else if (id == 0) {
    // A node that is being replaced may come back.
    id = std::max(list.nodes.back().id.value(), voters.empty() ? 0 : *voters.rbegin()) + 1;
  } else if (list.find(NodeId(id)) != nullptr) {
    return Error{ErrorCode::configuration,
                 fmt::format("another machine has joined as node {0}; `paxledger member replace "
                             "{0}` there lets this one take its place",
                             id)};
  }
  own.id = NodeId(id);
  list.nodes.push_back(std::move(own));
  return {};
}

// Takes `own` out of the list again, so that the same token works for the next try.
Error give_up(client::Client& client, const config::Configuration& joined,
              const config::NodeEntry& own) {
  const auto left = membership::change_nodes(client, joined, [&](config::Configuration& list) {
    std::erase_if(list.nodes, [&](const auto& each) { return each.key == own.key; });
    return Result<void>();
  });
  std::error_code ignored;
  if (left) std::filesystem::remove(joining_key_file(joined), ignored);
  return {ErrorCode::io,
          fmt::format("not joined: the cluster does not reach this machine at {}. Open that port, "
                      "or name the address that the other machines must use with --advertise, and "
                      "run the command again{}",
                      own.peer.text(),
                      left ? ""
                           : fmt::format(". To give up, run `paxledger member remove {}` there",
                                         own.id.value()))};
}

Result<std::unique_ptr<client::Client>> connect_with_token(const net::Address& server,
                                                           const Token& token) {
  client::Options to;
  to.endpoints = {server.tcp()};
  to.server_keys = {{to.endpoints.front(), token.server_key}};
  to.secret_key = token.secret_key;
  to.cluster = ledger::cluster_id(token.cluster);
  to.cluster_name = token.cluster;
  return client::Client::connect(std::move(to));
}

Result<Voters> ask_for_voters(client::Client& client, const net::Address& server) {
  const auto status = client.admin("status").get();
  if (status.code == ErrorCode::unauthorized) {
    return Error{status.code,
                 "the token was used, has expired, or is for another node; `paxledger member add` "
                 "prints another one"};
  }
  if (status.code == ErrorCode::timeout) {
    RETURN_IF_ERROR(net::resolve(server));
    return Error{status.code, "no answer from " + server.text() +
                                  "; check the address, and that the token is for this cluster"};
  }
  if (!status.ok()) return status.error();
  const std::vector<std::uint32_t> voters = status_in(status).voters;
  return Voters(voters.begin(), voters.end());
}

// Returns the line of cluster.yaml by which a repeated join knows its own folder.
std::string note_of(const net::KeyPair& token) {
  return "# Joined with the token whose public key is " + token.public_key;
}

// Writes this machine into the list of nodes, and once the cluster reaches it, the list into its
// cluster.yaml.
Result<void> register_machine(config::Configuration configuration, const Machine& machine,
                              const net::Address& server, const Token& token,
                              const net::KeyPair& token_keys) {
  RETURN_IF_ERROR(check_no_node(configuration, true));
  ASSIGN_OR_RETURN(address, own_address(machine.listen, machine.advertise, server));
  configuration.cluster = token.cluster;
  configuration.listen = address.listen;
  ASSIGN_OR_RETURN(client, connect_with_token(server, token));
  show_progress("asking " + server.text());
  ASSIGN_OR_RETURN(voters, ask_for_voters(*client, server));
  ASSIGN_OR_RETURN(keys, net::read_or_make_key(joining_key_file(configuration)));
  const config::NodeEntry own = machine.entry(address.host, keys.public_key);
  const config::Configuration alone{.nodes = {own}, .listen = address.listen};
  ASSIGN_OR_RETURN(probe, PeerProbe::open(alone.listening(own.id).peer));
  ASSIGN_OR_RETURN(
      joined, membership::change_nodes(*client, configuration, [&](config::Configuration& list) {
        return add_this_machine(list, token, voters, own);
      }));
  const bool checks = machine.starts || machine.wait_for_peers() > Duration::zero();
  show_progress("waiting until the cluster reaches " + own.peer.text());
  if (checks && !probe.is_reached(machine.wait_for_peers())) {
    return give_up(*client, joined, *joined.find_key(own.key));
  }
  // Withdraw the token first: once cluster.yaml exists, a repeated join does not come here.
  const std::string user = std::string(kv::kUserPrefix) + token_keys.public_key;
  const auto removed = client->execute(kv::Remove{user}).get();
  if (!removed.ok() && removed.code != ErrorCode::unauthorized) return removed.error();
  return write_configuration(joined, note_of(token_keys));
}

// Renames joining.key to the key file of its node, and returns that node.
Result<NodeId> keep_key(const config::Configuration& joined) {
  if (const auto joining = joining_key_file(joined); std::filesystem::exists(joining)) {
    ASSIGN_OR_RETURN(keys, net::read_or_make_key(joining));
    if (const config::NodeEntry* const own = joined.find_key(keys.public_key)) {
      std::filesystem::rename(joining, joined.secret_key_file(own->id));
    }
  }
  if (joined.nodes_here().empty()) return exists_already(joined);
  RETURN_IF_ERROR(net::sync_path(joined.data_dir));
  return joined.nodes_here().front();
}

// Waits until the leader and the node hear each other, which proves the node's key and id, too.
Result<void> wait_for_contact(Connection& connection, std::uint32_t id, Duration timeout) {
  ASSIGN_OR_RETURN(own, connection.select(id));
  const auto until = std::chrono::steady_clock::now() + timeout;
  do {
    ASSIGN_OR_RETURN(leader, local_cluster::find_leader(*connection.client));
    const bool is_heard = std::ranges::any_of(
        leader.nodes, [&](const auto& node) { return node.id == id && node.heard; });
    const std::uint32_t leads = leader.nodes.front().id;
    if (leads == id) return {};
    const client::NodeStatus status = status_in(connection.ask("status", own).front());
    for (const client::PeerView& peer : status.peers) {
      if (is_heard && peer.node == leads && peer.is_heard()) return {};
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  } while (std::chrono::steady_clock::now() < until);
  return Error{ErrorCode::io,
               fmt::format("node {0} runs, but it and the leader do not hear each other. Let all "
                           "nodes reach {1} and each other, or correct the address with `paxledger "
                           "member move {0}=HOST`. Then run this command again",
                           id, connection.configuration->find(NodeId(id))->peer.text())};
}

// Lets this node and all others vote, if their number is odd: a fourth voter would not help to
// survive more failures. Waits a while for those that are not heard, which may be starting.
Result<Voters> let_vote(client::Client& client, std::uint32_t own, Duration max_wait) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(15);
  return local_cluster::change_voters(client, max_wait, [&](Voters& voters, const auto& leader) {
    Voters all = voters;
    all.insert(own);
    for (const auto& node : leader.nodes) {
      if (node.heard || std::chrono::steady_clock::now() < until) all.insert(node.id);
    }
    if (all.size() % 2 == 1) voters = std::move(all);
  });
}

// Shows how much of the history the new node has, while the result lives.
std::jthread show_catching_up(const CommonOptions& options, std::uint32_t id) {
  if (!is_progress_shown()) return {};
  show_progress(fmt::format("starting node {}", id));
  return std::jthread([options, id](const std::stop_token& stop) {
    auto connection = connect(options);
    if (!connection) return;
    const auto all = *connection->select(std::nullopt);
    while (!stop.stop_requested()) {
      std::uint64_t top = 0;
      std::optional<std::uint64_t> own;
      for (const auto& answer : connection->ask("status", all, std::chrono::milliseconds(500))) {
        const client::NodeStatus status = status_in(answer);
        top = std::max(top, status.height);
        if (status.node == id) own = status.height;
      }
      if (own) show_progress(fmt::format("node {} has block {} of {}", id, *own, top));
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  });
}

Result<ExitCode> join(const CommonOptions& options, const Machine& machine,
                      std::string_view server_text, const std::string& token_text) {
  const auto token = Token::parse(token_text);
  if (!token && Token::parse(server_text)) {
    return Error{ErrorCode::configuration, "the address comes first: paxledger join HOST TOKEN"};
  }
  if (!token) return token.error();
  ASSIGN_OR_RETURN(token_keys, net::key_pair_of(token->secret_key));
  server_text = trimmed(server_text);
  if (server_text.starts_with("tcp://")) server_text.remove_prefix(6);
  const auto server = net::parse_address(server_text, kClientPort);
  if (!server) {
    return Error{ErrorCode::configuration,
                 fmt::format("invalid address '{}': {}", server_text, server.error().message)};
  }
  ASSIGN_OR_RETURN(configuration, new_configuration(options));
  if (!std::filesystem::exists(configuration.file)) {
    RETURN_IF_ERROR(register_machine(configuration, machine, *server, *token, token_keys));
  }
  // After an earlier try with this token, only the rest is left to do.
  ASSIGN_OR_RETURN(written, net::read_whole_file(configuration.file));
  if (std::ranges::count(text_lines(written), note_of(token_keys)) == 0) {
    return exists_already(configuration);
  }
  ASSIGN_OR_RETURN(known, config::read_configuration(configuration.file));
  ASSIGN_OR_RETURN(own, keep_key(known));
  const std::uint32_t id = own.value();
  if (!machine.starts) {
    return print(
        options, {{"node", id}},
        fmt::format("joined as node {0}; start it, then run `paxledger member add {0}` so that it "
                    "votes",
                    id));
  }
  std::jthread watcher = show_catching_up(options, id);
  ASSIGN_OR_RETURN(cluster, start(options, machine));
  ASSIGN_OR_RETURN(connection, connect(options));
  RETURN_IF_ERROR(wait_for_contact(connection, id, machine.wait_for_peers()));
  ASSIGN_OR_RETURN(now, let_vote(*connection.client, id, machine.wait_for_node()));
  watcher = {};
  return print(options, {{"node", id}, {"voters", now}},
               fmt::format("joined as node {}; the voters are {}{}", id, fmt::join(now, ", "),
                           now.contains(id) ? "" : ". It votes once another machine has joined"));
}

}  // namespace

void add_join_commands(CommandLine& line) {
  const auto machine = std::make_shared<Machine>();
  const auto name = std::make_shared<std::string>("paxledger");
  const auto note_wait = [machine](const std::string&) {
    machine->has_wait = true;
    return std::string();
  };
  const auto add_common = [&](Command& command) {
    command.option("--no-start", machine->starts, "Only prepare the node, which a service starts")
        .negated();
    command
        .option("--wait", machine->wait,
                "How long to wait for the node [10min; for the cluster to reach it: 30s]")
        .check(note_wait);
    command.option("--listen", machine->listen, "An IP address or a name of this machine")
        .shown_as("HOST");
    command
        .option("--advertise", machine->advertise,
                "The address or name that other machines use, if this one does not have it")
        .shown_as("HOST");
    machine->ports.add_options(command);
  };
  Command& first = line.add("init", "Create a cluster on this machine, which others can join", init,
                            machine, name);
  add_common(first);
  first.option("--name", *name, "The name of the cluster");
  first.example("Start the first node, in an empty folder", "paxledger init --listen 10.0.0.1");

  const auto server = std::make_shared<std::string>();
  const auto token = std::make_shared<std::string>();
  Command& next = line.add("join", "Join a cluster as a new node", join, machine, server, token);
  next.option("address", *server, "The client address of a node: HOST:7101").required();
  next.option("token", *token, "The token that `init` or `member add` printed").required();
  add_common(next);
  next.example("Start another node, in an empty folder",
               R"(paxledger join 10.0.0.1:7101 "$TOKEN")");
}

}  // namespace paxledger::cli
