// Reads requests of clients and sends replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/engine/io.hpp"
#include "network/config/configuration.hpp"
#include "network/net/clients/client_listener.hpp"
#include "network/net/sockets/drop_counter.hpp"
#include "network/wire/client/client_codec.hpp"
#include "network/wire/client/client_messages.hpp"
#include "servers/node/counters.hpp"
#include "servers/node/service/client_service.hpp"

namespace paxledger::node {

// Replies wait until flush(), so that those to one connection share packets. Malformed input is
// counted, logged at most once a second, and answered with an error where it has an id.
class ClientServer final : public ReplySink {
 public:
  // `counters` must outlive the server. Errors: io, configuration; the message names the address.
  static Result<ClientServer> open(net::Context& context,
                                   const config::Configuration& configuration, NodeId self,
                                   const std::optional<net::KeyPair>& keys,
                                   std::shared_ptr<net::LocalGuard> guard, Counters& counters);

  // `key` is the public key of the client; empty without keys.
  using Handler = std::function<void(net::ConnectionId connection, std::string_view key,
                                     wire::ClientRequest request)>;
  // Reads at most `packets_max` packets, and stops after about `requests_max` requests or
  // `bytes_max` bytes. The rest stays in the socket.
  void drain(std::size_t packets_max, std::size_t requests_max, std::size_t bytes_max, Instant now,
             const Handler& handler);

  void reply(net::ConnectionId connection, wire::ClientReply reply) override;
  // Sends all replies. Each failure names the leader, which `leader` looks up when needed. Replies
  // that exceed the listener's limits are dropped before they are encoded.
  void flush(const std::function<NodeId()>& leader);

  [[nodiscard]] bool wants_more(net::ConnectionId connection) const override {
    return listener_.wants_more(connection);
  }

  [[nodiscard]] net::ClientListener& listener() { return listener_; }
  [[nodiscard]] const net::ClientListener& listener() const { return listener_; }

 private:
  ClientServer(net::ClientListener listener, const config::Configuration& configuration,
               NodeId self, Counters& counters)
      : listener_(std::move(listener)),
        cluster_(configuration.cluster_id),
        cluster_name_(configuration.cluster),
        is_incomplete_(configuration.is_incomplete()),
        self_(self),
        counters_(&counters) {}
  void log_bad_request(const Error& error, Instant now);

  net::ClientListener listener_;
  ClusterId cluster_;
  std::string cluster_name_;
  bool is_incomplete_;
  NodeId self_;
  Counters* counters_;
  std::map<net::ConnectionId, std::vector<wire::ClientReply>> outbox_;
  net::LogPacer pacer_;
};

}  // namespace paxledger::node
