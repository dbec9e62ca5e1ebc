// Runs the real node::ClientService for one simulated node, as the event loop of a node does.
//
// What the service hands to the replica goes through the World, so all its checks of replies apply.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "servers/node/service/client_service.hpp"
#include "sim/programs/connection.hpp"

namespace paxledger::sim {

class NodeServer final : public node::ReplySink {
 public:
  NodeServer(Environment& environment, const config::Configuration& configuration, NodeId id)
      : environment_(environment), configuration_(configuration), id_(id) {}

  [[nodiscard]] NodeId id() const { return id_; }
  // `key` is the public key of the client, or empty.
  void accept(Connection& connection, const std::string& key);
  // Returns whether the request was one of this server.
  bool answered(const Answered& answered);
  // See Listeners::replica_ends.
  void replica_ends(bool is_reopening);

  // Returns the kinds of the commands that clients have sent it.
  [[nodiscard]] const std::set<kv::CommandKind>& commands() const { return commands_; }
  [[nodiscard]] std::uint64_t disk_reads() const { return disk_reads_; }
  [[nodiscard]] std::uint64_t pulses() const { return counters_.pulses; }

  void reply(net::ConnectionId connection, wire::ClientReply reply) override;
  [[nodiscard]] bool wants_more(net::ConnectionId connection) const override {
    return connections_.contains(connection);
  }

 private:
  void receive(net::ConnectionId connection, const std::string& key, const SharedBytes& frame);
  template <class Requests>
  void submit(Requests requests);
  void begin_reads();
  void schedule_read_timer();
  void read_disk_soon(const node::ClientBlockRead& read);
  void read_disk(const node::ClientBlockRead& read);
  void check_messages(net::ConnectionId connection, const wire::ClientReply& reply);
  void drop_connections();
  [[nodiscard]] ClusterTime cluster_time() const;

  Environment& environment_;
  const config::Configuration& configuration_;
  const NodeId id_;
  node::Counters counters_;
  std::optional<node::ClientService> service_;  // The first request to each replica creates it.
  std::uint64_t replicas_ended_ = 0;
  std::map<RequestKey, RequestKey> service_keys_;  // by the key that the World has given
  std::map<net::ConnectionId, Connection*> connections_;
  // Of the requests for messages, by their connection and id.
  std::map<std::pair<net::ConnectionId, std::uint64_t>, kv::MessageQuery> queries_;
  net::ConnectionId last_connection_;
  Instant read_timer_at_ = Instant::never();
  std::set<kv::CommandKind> commands_;
  std::uint64_t disk_reads_ = 0;
};

}  // namespace paxledger::sim
