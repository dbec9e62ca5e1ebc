// init and join.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <random>
#include <utility>

#include "cli/commands.hpp"
#include "cli/connection.hpp"
#include "cli/nodes.hpp"
#include "cli/own_address.hpp"
#include "control/start_plan.hpp"
#include "control/voters.hpp"
#include "kv/user.hpp"
#include "net/key_file.hpp"
#include "node/replace_file.hpp"

namespace paxledger::cli {
namespace {

using control::Voters;

struct Machine {
  std::string address;  // of this machine
  bool starts = true;
  Duration wait = std::chrono::minutes(10);
};

node::NodeEntry entry_of(std::uint32_t id, const std::string& address, const std::string& key) {
  return {NodeId(id), {address, 7201}, {address, 7101}, {"127.0.0.1", 7301}, key};
}

// What becomes cluster.yaml on this machine.
node::Configuration new_configuration(const CommonOptions& options) {
  node::Configuration configuration;
  configuration.file =
      std::filesystem::absolute(options.file.empty() ? "cluster.yaml" : options.file);
  configuration.data_dir = configuration.file.parent_path() / "data";
  return configuration;
}

Error exists_already(const node::Configuration& configuration) {
  return {ErrorCode::configuration,
          fmt::format("{} exists, so this machine belongs to a cluster already; `paxledger up` "
                      "starts its node",
                      configuration.file.string())};
}

Result<void> write_configuration(const node::Configuration& configuration) {
  // The name may be invalid.
  const auto valid = node::parse_configuration(configuration.nodes_text(), configuration.file);
  if (!valid) return valid.error();
  return node::replace_file(configuration.file,
                            "# The nodes of the cluster. When they change, this machine keeps the "
                            "newest in data/nodes.yaml.\n" +
                                configuration.nodes_text());
}

Result<std::unique_ptr<control::LocalCluster>> start(const CommonOptions& options,
                                                     const Machine& machine) {
  auto cluster = local_cluster(options);
  if (!cluster) return cluster;
  if (auto served = (*cluster)->up(machine.wait); !served) return served.error();
  return cluster;
}

Result<ExitCode> init(const CommonOptions& options, const Machine& machine,
                      const std::string& name) {
  node::Configuration configuration = new_configuration(options);
  if (std::filesystem::exists(configuration.file)) return exists_already(configuration);
  const auto address = own_address(machine.address, {});
  if (!address) return address.error();
  // The random part keeps clusters of one name apart.
  configuration.cluster = fmt::format("{}-{:08x}", name, std::random_device()());
  configuration.nodes_version = 1;
  const auto keys = net::read_or_make_key(configuration.secret_key_file(NodeId(1)));
  if (!keys) return keys.error();
  configuration.nodes = {entry_of(1, *address, keys->public_key)};
  if (auto marked = control::mark_uninitialized(configuration); !marked) return marked.error();
  if (auto written = write_configuration(configuration); !written) return written.error();
  if (!machine.starts) {
    return print(options, {{"cluster", configuration.cluster}},
                 "start the node; then `paxledger member add` lets another machine join");
  }
  const auto cluster = start(options, machine);
  if (!cluster) return cluster.error();
  const auto connection = connect(options);
  if (!connection) return connection.error();
  Json commands = Json::array();
  std::string text =
      "node 1 is running. Run one of these commands on each of two other machines, "
      "within an hour:\n";
  for (int other = 0; other < 2; ++other) {
    const auto command = invite(*connection->client, *connection->configuration, 0);
    if (!command) return command.error();
    commands.push_back(*command);
    text += "\n" + *command + "\n";
  }
  return print(options, {{"cluster", configuration.cluster}, {"commands", commands}}, text);
}

// Adds this machine, and says as which node. It keeps the id that an earlier try has given it.
// `id`: that of the last try, whose key file is here.
Result<void> add_this_machine(node::Configuration& configuration, const Token& token,
                              const Voters& voters, const std::string& address, std::uint32_t& id) {
  const std::uint32_t previous = std::exchange(id, token.node);
  for (const node::NodeEntry& each : configuration.nodes) {
    const auto file = configuration.secret_key_file(each.id);
    if (each.id != NodeId(previous) && std::filesystem::exists(file)) {
      const auto keys = net::read_or_make_key(file);
      if (!keys || keys->public_key != each.key) {
        return Error{ErrorCode::configuration,
                     file.string() + " is the key of another node; use an empty folder"};
      }
      id = each.id.value();
      return {};
    }
    if (token.node == 0) id = std::max(id, each.id.value() + 1);
    if (each.id == NodeId(token.node)) {
      return Error{ErrorCode::configuration,
                   fmt::format("another machine has joined as node {}; `paxledger member replace "
                               "{}` there lets this one take its place",
                               token.node, token.node)};
    }
  }
  // A node that is being replaced may come back.
  if (token.node == 0 && !voters.empty()) id = std::max(id, *voters.rbegin() + 1);
  const auto file = configuration.secret_key_file(NodeId(id));
  if (previous != 0 && previous != id) {
    std::filesystem::rename(configuration.secret_key_file(NodeId(previous)), file);
  }
  const auto keys = net::read_or_make_key(file);
  if (!keys) return keys.error();
  configuration.nodes.push_back(entry_of(id, address, keys->public_key));
  return {};
}

// Writes this machine into the list of nodes, and the list into its cluster.yaml.
Result<void> enter(node::Configuration configuration, const Machine& machine,
                   const std::string& server, const Token& token) {
  const auto address = own_address(machine.address, server.substr(0, server.find(':')));
  if (!address) return address.error();
  configuration.cluster = token.cluster;
  client::Options to;
  to.endpoints = {"tcp://" + server};
  to.server_keys = {{to.endpoints.front(), token.server_key}};
  to.secret_key = token.secret_key;
  to.cluster = ledger::cluster_id(token.cluster);
  to.cluster_name = token.cluster;
  const auto client = client::Client::connect(std::move(to));
  if (!client) return client.error();
  const auto status = (*client)->admin("status").get();
  if (status.code == ErrorCode::unauthorized) {
    return Error{status.code,
                 "the token was used, has expired, or is for another node; `paxledger member add` "
                 "prints another one"};
  }
  if (status.code == ErrorCode::timeout) {
    return Error{status.code, "no answer from " + server +
                                  "; check the address, and that the token is for this cluster"};
  }
  if (!status.ok()) return status.error();
  const Voters voters = parse(status.value.view()).value("voters", Voters());
  std::uint32_t id = 0;
  const auto joined = change_nodes(**client, configuration, [&](node::Configuration& changed) {
    return add_this_machine(changed, token, voters, *address, id);
  });
  if (!joined) return joined.error();
  // Withdraw the token first: once cluster.yaml exists, a repeated join does not come here.
  const auto used = net::key_pair_of(token.secret_key);
  if (!used) return used.error();
  const std::string user = std::string(kv::kUserPrefix) + used->public_key;
  const auto removed = (*client)->execute({.kind = kv::CommandKind::remove, .key = user}).get();
  if (!removed.ok() && removed.code != ErrorCode::unauthorized) return removed.error();
  return write_configuration(*joined);
}

// Lets this node and all others vote, if their number is odd: a fourth voter would not help to
// survive more failures. Waits a while for those that are not heard, which may be starting.
Result<Voters> let_vote(client::Client& client, std::uint32_t own, Duration patience) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(15);
  return control::change_voters(client, patience, [&](Voters& voters, const auto& leader) {
    Voters all = voters;
    all.insert(own);
    for (const auto& node : leader.nodes) {
      if (node.heard || std::chrono::steady_clock::now() < until) all.insert(node.id);
    }
    if (all.size() % 2 == 1) voters = std::move(all);
  });
}

Result<ExitCode> join(const CommonOptions& options, const Machine& machine,
                      const std::string& server, const std::string& token_text) {
  const auto token = Token::parse(token_text);
  if (!token) return token.error();
  const node::Configuration configuration = new_configuration(options);
  if (!std::filesystem::exists(configuration.file)) {
    if (auto entered = enter(configuration, machine, server, *token); !entered) {
      return entered.error();
    }
  }
  const auto known = node::read_configuration(configuration.file);
  if (!known) return known.error();
  // After an earlier try, only the rest is left to do.
  if (known->cluster != token->cluster || known->nodes_here().empty()) {
    return exists_already(configuration);
  }
  const std::uint32_t id = known->nodes_here().front().value();
  if (!machine.starts) {
    return print(
        options, {{"node", id}},
        fmt::format("joined as node {0}; start it, then run `paxledger member add {0}` so that it "
                    "votes",
                    id));
  }
  const auto cluster = start(options, machine);
  if (!cluster) return cluster.error();
  const auto connection = connect(options);
  if (!connection) return connection.error();
  const auto now = let_vote(*connection->client, id, machine.wait);
  if (!now) return now.error();
  return print(options, {{"node", id}, {"voters", *now}},
               fmt::format("joined as node {}; the voters are {}{}", id, fmt::join(*now, ", "),
                           now->contains(id) ? "" : ". It votes once another machine has joined"));
}

}  // namespace

void add_join_commands(CommandLine& line) {
  const auto machine = std::make_shared<Machine>();
  const auto name = std::make_shared<std::string>("paxledger");
  const auto add_common = [&](CLI::App& app) {
    app.add_flag("!--no-start", machine->starts, "Only prepare the node, which a service starts");
    add_duration(app, "--wait", machine->wait, "How long to wait for the node");
    return app.add_option("--listen", machine->address, "The IP address of this machine")
        ->check(CLI::ValidIPV4);
  };
  auto* init_app =
      line.add(line.app, "init", "Create a cluster on this machine, which others can join",
               [=](const CommonOptions& options) { return init(options, *machine, *name); });
  add_common(*init_app)->required();
  init_app->add_option("--name", *name, "Of the cluster")->capture_default_str();

  const auto server = std::make_shared<std::string>();
  const auto token = std::make_shared<std::string>();
  auto* join_app = line.add(
      line.app, "join", "Join a cluster as a new node",
      [=](const CommonOptions& options) { return join(options, *machine, *server, *token); });
  join_app->add_option("address", *server, "Of a node, for clients: 10.0.0.1:7101")->required();
  join_app->add_option("token", *token, "That `paxledger member add` printed")->required();
  add_common(*join_app);
}

}  // namespace paxledger::cli
