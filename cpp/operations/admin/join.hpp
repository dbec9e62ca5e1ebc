// Creates a secured cluster of one node, and adds machines to it.
//
// A token (token.hpp) holds the key of a temporary administrator. With it, join_cluster() adds this
// machine to the replicated list of nodes, waits until the cluster reaches its port, withdraws the
// token, and writes cluster.yaml, with the shared settings of the node that it has asked. The
// caller then starts the node, and finish_join() lets it vote.
// Every step can be repeated, so the same calls continue an interrupted join.
#pragma once

#include <chrono>
#include <string>

#include "operations/admin/connection.hpp"
#include "operations/admin/ports.hpp"
#include "operations/admin/token.hpp"
#include "operations/backup/observer.hpp"
#include "operations/local_cluster/voters.hpp"

namespace paxledger::admin {

// What the user has said about this machine.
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

// Errors: configuration, if the data folder has the data of a node, or with `keys`, its key.
[[nodiscard]] Result<void> check_no_node(const config::Configuration& configuration, bool keys);

// For these two, `place` has only the names of the new cluster.yaml and of its data folder.

// Writes the configuration and the key of the first node. Errors: configuration; io.
[[nodiscard]] Result<config::Configuration> found_cluster(config::Configuration place,
                                                          const Machine& machine,
                                                          const std::string& name);
// Returns the id of the new node. Errors: configuration; unauthorized (the token); io (the cluster
// does not reach this machine); those of the client.
[[nodiscard]] Result<NodeId> join_cluster(const config::Configuration& place,
                                          const Machine& machine, const net::Address& server,
                                          const Token& token, const backup::Observer& observer);

// Waits for the node, and returns the voters afterwards. Precondition: the node runs.
// Errors: io (it and the leader do not hear each other); those of the client.
[[nodiscard]] Result<local_cluster::Voters> finish_join(Connection& connection,
                                                        const Machine& machine, NodeId own);

}  // namespace paxledger::admin
