// Where this node listens, where its peers are, and who may connect.

#include <utility>

#include "base/logging/log.hpp"
#include "base/try.hpp"
#include "servers/node/clock.hpp"
#include "servers/node/exit_codes.hpp"
#include "servers/node/http/pages.hpp"
#include "servers/node/node.hpp"
#include "servers/node/service/access.hpp"

namespace paxledger::node {
namespace {

StartFailure port_failure(const Error& error) {
  return {error.code == ErrorCode::configuration ? kExitConfiguration : kExitUnavailable,
          error.message};
}

// Adds advice to the failure if the address is not one of this machine.
StartFailure port_failure(const Error& error, const net::Address& address,
                          const config::Configuration& configuration, NodeId self) {
  StartFailure failure = port_failure(error);
  if (!configuration.has_keys() || net::is_local(address)) return failure;
  failure.message += ". " + address.host + " is not an address of this machine";
  if (!configuration.bind.empty()) {
    failure.message += "; correct --bind";
  } else if (address.host == configuration.listen) {
    failure.message += "; correct `listen` in " + configuration.file.string();
  } else {
    failure.message += ". If the machine has a new one, run `paxledger member move " +
                       std::to_string(self.value()) +
                       "=HOST`. Behind address translation, write `listen: 0.0.0.0` into " +
                       configuration.file.string();
  }
  return failure;
}

// Notes as moves the addresses that somebody edited in a list of this version. Without that, the
// next version would bring the old ones back. Returns whether there are any.
bool note_edited_list(config::Configuration& configuration,
                      const std::vector<config::NodeEntry>& replicated) {
  const std::size_t before = configuration.book.moves.size();
  for (const config::NodeEntry& node : configuration.book.moved(replicated)) {
    if (const config::NodeEntry* const used = configuration.find_key(node.key);
        used && used->id == node.id) {
      configuration.book.add(node, *used);
    }
  }
  return configuration.book.moves.size() > before;
}

// Returns this node's keys, or nothing unless the cluster is secured. Errors: configuration.
Result<std::optional<net::KeyPair>> read_keys(const config::Configuration& configuration,
                                              NodeId self) {
  if (!configuration.has_keys()) return std::optional<net::KeyPair>();
  ASSIGN_OR_RETURN(secret_key, configuration.read_secret_key(self));
  ASSIGN_OR_RETURN(keys, net::key_pair_of(secret_key));
  if (keys.public_key != configuration.find(self)->key) {
    return Error{ErrorCode::configuration,
                 "the secret key of node " + std::to_string(self.value()) +
                     " does not belong to its key in " + configuration.file.string() +
                     "; there, write key: \"" + keys.public_key + "\""};
  }
  return std::optional(std::move(keys));
}

std::vector<net::PeerAddress> peers_of(const config::Configuration& configuration, NodeId self) {
  std::vector<net::PeerAddress> peers;
  for (const config::NodeEntry& entry : configuration.nodes) {
    if (entry.id != self) peers.push_back({entry.id, entry.peer.tcp(), entry.key});
  }
  return peers;
}

net::PeerTransportSettings peer_settings(const config::Configuration& configuration, NodeId self,
                                         const std::optional<net::KeyPair>& keys,
                                         std::shared_ptr<net::LocalGuard> guard) {
  net::PeerTransportSettings settings;
  settings.guard = std::move(guard);
  settings.keys = keys;
  settings.cluster = configuration.cluster_id;
  settings.self = self;
  settings.fault_seed = Seed{random_number()};
  settings.listen_endpoint = configuration.listening(self).peer.tcp();
  settings.peers = peers_of(configuration, self);
  return settings;
}

}  // namespace

std::optional<StartFailure> Node::open_ports() {
  const auto keys = read_keys(configuration_, self_);
  if (!keys) return port_failure(keys.error());
  if (keys->has_value()) {
    auto authenticator = net::Authenticator::open(context_);
    if (!authenticator) return port_failure(authenticator.error());
    authenticator_.emplace(std::move(*authenticator));
  }
  const config::NodeEntry own = configuration_.listening(self_);
  const auto token = configuration_.read_http_token(own.http);
  if (!token) return port_failure(token.error());
  if (!keys->has_value() || token->empty()) {
    auto guard = net::LocalGuard::open(configuration_.local_users, net::LocalGuard::Setting::file);
    if (!guard) return port_failure(guard.error());
    guard_ = std::move(*guard);
  }
  const auto zeromq_guard = keys->has_value() ? nullptr : guard_;
  auto peers =
      net::PeerTransport::open(context_, peer_settings(configuration_, self_, *keys, zeromq_guard));
  if (!peers.ok()) return port_failure(peers.error(), own.peer, configuration_, self_);
  peers_.emplace(std::move(*peers));
  peers_->faults().set_distances(config::distances_from(configuration_.sites, self_));
  auto clients =
      ClientServer::open(context_, configuration_, self_, *keys, zeromq_guard, counters_);
  if (!clients.ok()) return port_failure(clients.error(), own.client, configuration_, self_);
  clients_.emplace(std::move(*clients));
  // wait() relies on this order.
  poller_.add(peers_->pollable());
  poller_.add(clients_->listener().pollable());
  for (const int descriptor : {log_durable_event_.fd(), events_->fd(), stop_descriptor_}) {
    poller_.add(descriptor);
  }
  poller_.add(peers_->connections_descriptor());
  if (authenticator_) poller_.add(authenticator_->descriptor());
  http_ = std::make_unique<net::StatusServer>(StatusPages([this] { return ask_for_report(); }));
  if (auto listening = http_->open(own.http, {*token, guard_}); !listening.ok()) {
    return port_failure(listening.error(), own.http, configuration_, self_);
  }
  return std::nullopt;
}

void Node::admit_connections() {
  if (!authenticator_) return;
  authenticator_->answer(
      [this](std::string_view domain, std::string_view key, std::string_view from) {
        const auto& state = replica_->applied().store();
        const bool is_known =
            configuration_.find_key(key) != nullptr ||
            (domain == net::kClientDomain && find_user(key, configuration_, state, cluster_time()));
        if (const auto held_back = is_known ? std::nullopt : pacers_.refused_keys.allow(now_)) {
          logging::warn(
              "refused {} at the port for {}: its key {} is not known here ({} more since the last "
              "line)",
              from, domain, key, *held_back);
        }
        return is_known;
      });
}

void Node::update_nodes() {
  if (!configuration_.has_keys()) return;
  if (!node_list_.keeper)
    node_list_.keeper = std::make_unique<AddressKeeper>(configuration_, self_);
  const auto entry = replica_->applied().store().find(kv::kNodesKey);
  if (!entry || entry->revision == node_list_.revision) return;
  node_list_.revision = entry->revision;
  auto newest = config::parse_configuration(entry->value, configuration_.nodes_file());
  if (!newest) return logging::error("ignored the new nodes: {}", newest.error().message);
  newest->data_dir = configuration_.data_dir;
  if (newest->nodes_version == configuration_.nodes_version) {
    if (note_edited_list(configuration_, newest->nodes)) node_list_.keeper->publish(configuration_);
    // The machine that joined last has this version in cluster.yaml, and no nodes.yaml yet.
    return node_list_.keeper->store(std::move(*newest));
  }
  // A node that fetches the history finds older ones first.
  if (newest->nodes_version < configuration_.nodes_version) return;
  if (newest->find(self_) == nullptr) {
    return logging::warn("this node was removed from the cluster; stop it");
  }
  const config::NodeEntry listened = configuration_.listening(self_);
  configuration_.book.settle(newest->nodes);
  configuration_.nodes = configuration_.book.moved(newest->nodes);
  configuration_.nodes_version = newest->nodes_version;
  if (auto connected = peers_->set_peers(peers_of(configuration_, self_)); !connected) {
    logging::error("{}", connected.error().message);
  }
  node_list_.has_changed = true;
  node_list_.keeper->store(std::move(*newest));
  const config::NodeEntry own = configuration_.listening(self_);
  if (own.peer != listened.peer || own.client != listened.client || own.http != listened.http) {
    logging::warn("this node was moved to {}; restart it, so that it listens there",
                  own.peer.text());
  }
  std::string names;
  for (const NodeId node : configuration_.node_ids()) names += " " + std::to_string(node.value());
  logging::info("the nodes of the cluster are now{}", names);
}

}  // namespace paxledger::node
