#include "operations/admin/join.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <random>
#include <thread>
#include <utility>

#include "base/os/input_file.hpp"
#include "base/os/replace_file.hpp"
#include "base/os/sync.hpp"
#include "base/os/text_file.hpp"
#include "base/try.hpp"
#include "client/membership/node_list.hpp"
#include "cmdline/terminal/json.hpp"
#include "core/kv/user.hpp"
#include "core/ledger/block.hpp"
#include "network/config/history_line.hpp"
#include "network/net/key_file.hpp"
#include "operations/admin/own_address.hpp"
#include "operations/local_cluster/start_plan.hpp"

namespace paxledger::admin {
namespace {

using local_cluster::Voters;

Error exists_already(const config::Configuration& configuration) {
  return {ErrorCode::configuration,
          fmt::format("{} exists, so this machine belongs to a cluster already; `paxledger up` "
                      "starts its node. For a new node, use an empty folder",
                      configuration.file.string())};
}

// `note` is one more line of comment, and `settings` has further lines of YAML. Both may be empty.
Result<void> write_configuration(const config::Configuration& configuration,
                                 const std::string& note = {}, const std::string& settings = {}) {
  std::string text =
      "# The nodes of the cluster. When they change, this machine keeps the newest in "
      "data/nodes.yaml.\n" +
      (note.empty() ? "" : note + "\n") + configuration.nodes_text();
  if (!configuration.listen.empty()) text += "listen: \"" + configuration.listen + "\"\n";
  text += settings;
  // Parse the text before writing it, because the name of the cluster may be invalid.
  ASSIGN_OR_RETURN(valid, config::parse_configuration(text, configuration.file));
  const config::AddressBook book{.seen = valid.nodes, .seen_version = valid.nodes_version};
  RETURN_IF_ERROR(book.write(configuration.book_file()));
  return os::replace_file(configuration.file, text);
}

// The file that holds the node's key during a join. A repeated join finds its earlier entry by
// that key.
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

// Returns the lines that the new cluster.yaml takes from the node at `server`.
Result<std::string> ask_for_settings(client::Client& client, const net::Address& server,
                                     const backup::Observer& observer) {
  const auto answer = client.admin("settings").get();
  if (answer.code == ErrorCode::bad_request) {
    observer.note(fmt::format(
        "warning: the release at {} cannot tell its settings; copy your own lines of its "
        "cluster.yaml, such as `history`",
        server.text()));
    return std::string();
  }
  if (!answer.ok()) return answer.error();
  return terminal::get_or(terminal::parse(answer.value.view()), "yaml", std::string());
}

// Returns the line of cluster.yaml by which a repeated join knows its own folder.
std::string note_of(const net::KeyPair& token) {
  return "# Joined with the token whose public key is " + token.public_key;
}

// Writes this machine into the list of nodes, and once the cluster reaches it, the list into its
// cluster.yaml.
Result<void> register_machine(config::Configuration configuration, const Machine& machine,
                              const net::Address& server, const Token& token,
                              const net::KeyPair& token_keys, const backup::Observer& observer) {
  RETURN_IF_ERROR(check_no_node(configuration, true));
  ASSIGN_OR_RETURN(address, own_address(machine.listen, machine.advertise, server));
  configuration.cluster = token.cluster;
  configuration.listen = address.listen;
  ASSIGN_OR_RETURN(client, connect_with_token(server, token));
  observer.progress("asking " + server.text());
  ASSIGN_OR_RETURN(voters, ask_for_voters(*client, server));
  ASSIGN_OR_RETURN(settings, ask_for_settings(*client, server, observer));
  ASSIGN_OR_RETURN(keys, net::read_or_make_key(joining_key_file(configuration)));
  const config::NodeEntry own = machine.entry(address.host, keys.public_key);
  const config::Configuration alone{.nodes = {own}, .listen = address.listen};
  ASSIGN_OR_RETURN(probe, PeerProbe::open(alone.listening(own.id).peer));
  ASSIGN_OR_RETURN(
      joined, membership::change_nodes(*client, configuration, [&](config::Configuration& list) {
        return add_this_machine(list, token, voters, own);
      }));
  const bool checks = machine.starts || machine.wait_for_peers() > Duration::zero();
  observer.progress("waiting until the cluster reaches " + own.peer.text());
  if (checks && !probe.is_reached(machine.wait_for_peers())) {
    return give_up(*client, joined, *joined.find_key(own.key));
  }
  // Withdraw the token first: once cluster.yaml exists, a repeated join does not come here.
  const std::string user = std::string(kv::kUserPrefix) + token_keys.public_key;
  const auto removed = client->execute(kv::Remove{user}).get();
  if (!removed.ok() && removed.code != ErrorCode::unauthorized) return removed.error();
  return write_configuration(joined, note_of(token_keys), settings);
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
  RETURN_IF_ERROR(os::sync_path(joined.data_dir));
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

}  // namespace

Result<void> check_no_node(const config::Configuration& configuration, bool keys) {
  namespace fs = std::filesystem;
  std::error_code missing;
  for (const auto& entry : fs::directory_iterator(configuration.data_dir, missing)) {
    const fs::path& path = entry.path();
    if (!path.filename().string().starts_with("node-")) continue;
    const bool has_data = fs::exists(path / "identity") || fs::exists(path / "log");
    if (!has_data && !(keys && path.extension() == ".key")) continue;
    return Error{ErrorCode::configuration,
                 fmt::format("{} exists, so this folder holds a node already; use an empty folder",
                             path.string())};
  }
  return {};
}

Result<config::Configuration> found_cluster(config::Configuration place, const Machine& machine,
                                            const std::string& name) {
  // The random part keeps clusters of one name apart.
  const std::string full_name = fmt::format("{}-{:08x}", name, std::random_device()());
  if (!config::is_plain_name(full_name)) {
    return Error{
        ErrorCode::configuration,
        fmt::format("--name: found '{}', expected 1 to 55 letters, digits, '-', '_' and '.'",
                    name)};
  }
  config::Configuration configuration = std::move(place);
  if (std::filesystem::exists(configuration.file)) return exists_already(configuration);
  RETURN_IF_ERROR(check_no_node(configuration, false));
  ASSIGN_OR_RETURN(address, own_address(machine.listen, machine.advertise, {}));
  configuration.listen = address.listen;
  configuration.cluster = full_name;
  configuration.nodes_version = 1;
  ASSIGN_OR_RETURN(keys, net::read_or_make_key(configuration.secret_key_file(NodeId(1))));
  configuration.nodes = {machine.entry(address.host, keys.public_key)};
  RETURN_IF_ERROR(local_cluster::mark_uninitialized(configuration));
  RETURN_IF_ERROR(write_configuration(configuration, {}, std::string(config::kHistoryLine)));
  return configuration;
}

Result<NodeId> join_cluster(const config::Configuration& place, const Machine& machine,
                            const net::Address& server, const Token& token,
                            const backup::Observer& observer) {
  ASSIGN_OR_RETURN(token_keys, net::key_pair_of(token.secret_key));
  if (!std::filesystem::exists(place.file)) {
    RETURN_IF_ERROR(register_machine(place, machine, server, token, token_keys, observer));
  }
  // After an earlier try with this token, only the rest is left to do.
  ASSIGN_OR_RETURN(written, os::read_whole_file(place.file));
  if (std::ranges::count(os::text_lines(written), note_of(token_keys)) == 0) {
    return exists_already(place);
  }
  ASSIGN_OR_RETURN(known, config::read_configuration(place.file));
  return keep_key(known);
}

Result<Voters> finish_join(Connection& connection, const Machine& machine, NodeId own) {
  RETURN_IF_ERROR(wait_for_contact(connection, own.value(), machine.wait_for_peers()));
  return let_vote(*connection.client, own.value(), machine.wait_for_node());
}

}  // namespace paxledger::admin
