// init and join: they create a secured cluster of one node, and add machines to it
// (operations/admin/join.hpp).
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <memory>
#include <thread>
#include <utility>

#include "base/text.hpp"
#include "base/try.hpp"
#include "operations/admin/join.hpp"
#include "tools/cli/cluster/first_configuration.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/membership/ports.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

using admin::Machine;

Result<std::unique_ptr<local_cluster::LocalCluster>> start(const CommonOptions& options,
                                                           const Machine& machine) {
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  RETURN_IF_ERROR(cluster->up(machine.wait_for_node()));
  return cluster;
}

Result<ExitCode> init(const CommonOptions& options, const Machine& machine,
                      const std::string& name) {
  ASSIGN_OR_RETURN(place, new_configuration(options));
  ASSIGN_OR_RETURN(configuration, admin::found_cluster(std::move(place), machine, name));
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
    ASSIGN_OR_RETURN(command, admin::invite(*connection.client, *connection.configuration, 0));
    commands.push_back(command);
    text += "\n" + command + "\n";
  }
  return print(options, {{"cluster", configuration.cluster}, {"commands", commands}}, text);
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

// Every user of the machine can see an argument, but not standard input.
Result<admin::Token> read_join_token(const std::string& argument) {
  if (argument != "-") return admin::Token::parse(argument);
  if (::isatty(STDIN_FILENO) == 1) std::cerr << "token: " << std::flush;
  std::string line;
  std::getline(std::cin, line);
  return admin::Token::parse(line);
}

Result<ExitCode> join(const CommonOptions& options, const Machine& machine,
                      std::string_view server_text, const std::string& token_text) {
  const auto token = read_join_token(token_text);
  if (!token && admin::Token::parse(server_text)) {
    return Error{ErrorCode::configuration, "the address comes first: paxledger join HOST TOKEN"};
  }
  if (!token) return token.error();
  server_text = trimmed(server_text);
  if (server_text.starts_with("tcp://")) server_text.remove_prefix(6);
  const auto server = net::parse_address(server_text, admin::kClientPort);
  if (!server) {
    return Error{ErrorCode::configuration,
                 fmt::format("invalid address '{}': {}", server_text, server.error().message)};
  }
  ASSIGN_OR_RETURN(place, new_configuration(options));
  ASSIGN_OR_RETURN(own, admin::join_cluster(place, machine, *server, *token,
                                            {.note = say, .progress = show_progress}));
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
  ASSIGN_OR_RETURN(now, admin::finish_join(connection, machine, own));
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
    add_port_options(command, machine->ports);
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
  next.option("token", *token, "The token that `init` or `member add` printed; - is standard input")
      .required();
  add_common(next);
  next.example("Start another node, in an empty folder",
               R"(paxledger join 10.0.0.1:7101 "$TOKEN")");
}

}  // namespace paxledger::cli
