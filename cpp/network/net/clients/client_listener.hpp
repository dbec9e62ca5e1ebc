// The socket for clients: a bound ROUTER.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <zmq.hpp>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/strong_id.hpp"
#include "network/net/clients/connection_id.hpp"
#include "network/net/polling/polled_socket.hpp"
#include "network/net/sockets/context.hpp"
#include "network/net/sockets/curve.hpp"
#include "network/net/sockets/drop_counter.hpp"
#include "network/net/sockets/frames.hpp"
#include "network/net/sockets/listener.hpp"

namespace paxledger::net {

struct ClientFrame {
  ConnectionId connection;
  SharedBytes payload;  // for wire::decode_requests
  std::string key;      // the sender's public key; empty without keys
};

// For an Authenticator: the socket for clients.
inline const std::string kClientDomain = "clients";

struct ClientTraffic {
  std::uint64_t packets_sent = 0;
  std::uint64_t bytes_sent = 0;
  std::uint64_t packets_received = 0;
  std::uint64_t bytes_received = 0;
};

// One thread owns it. No call blocks.
//
// Invariants:
//  1. At most kConnectionsMax connections are known. A further one replaces the one that was silent
//     longest, whose replies are then dropped as not_connected.
//  2. libzmq buffers about kReplyBytesMax per connection, and kAllReplyBytesMax in total. Beyond
//     the total only connections without unread replies get more, so clients that read are served.
class ClientListener {
 public:
  static constexpr std::size_t kConnectionsMax = 65'536;
  // A larger packet closes the connection.
  static constexpr std::int64_t kFrameBytesMax = std::int64_t{4} << 20;

  static constexpr std::size_t kReplyBytesMax = std::size_t{32} << 20;
  static constexpr std::size_t kAllReplyBytesMax = std::size_t{256} << 20;

  // Connections use at most half of the process's descriptors; further ones are closed. With `keys`
  // they are encrypted; without, they stay on this machine. Errors: configuration (not loopback),
  // io (address in use, …).
  static Result<ClientListener> open(Context& context, const std::string& endpoint,
                                     const std::optional<KeyPair>& keys = std::nullopt,
                                     std::shared_ptr<LocalGuard> guard = nullptr);

  // The next packet, or nothing. An Error explains why a packet was dropped; call again after it.
  Result<std::optional<ClientFrame>> receive();

  // Returns false, and counts a drop, if the client is gone or does not read its replies.
  bool send(ConnectionId connection, std::string packet);

  // Whether send() may succeed.
  [[nodiscard]] bool accepts(ConnectionId connection) const {
    return room_of(connection, kReplyBytesMax);
  }
  // Whether to accept more requests. The limit is a quarter of that of accepts(), which leaves room
  // for running requests and for errors.
  [[nodiscard]] bool wants_more(ConnectionId connection) const {
    return room_of(connection, kReplyBytesMax / 4);
  }

  // Counts a malformed packet.
  void count_bad(DropReason reason) { drops_in_.count(reason); }

  // For a Poller.
  [[nodiscard]] PolledSocket& pollable() { return listener_.socket(); }

  [[nodiscard]] const DropCounter& drops_in() const { return drops_in_; }
  [[nodiscard]] const DropCounter& drops_out() const { return drops_out_; }
  [[nodiscard]] const ClientTraffic& traffic() const { return traffic_; }
  [[nodiscard]] std::size_t connections() const { return by_id_.size(); }
  // Returns the size of the replies that clients have not read yet.
  [[nodiscard]] std::size_t queued_bytes() const { return queued_->bytes(); }
  [[nodiscard]] std::string endpoint() const { return listener_.endpoint(); }

 private:
  struct Connection {
    std::string routing_id;
    std::string key;
    std::list<ConnectionId>::iterator use;  // in by_use_
    std::shared_ptr<QueuedBytes> queued;
  };

  explicit ClientListener(Listener listener) : listener_(std::move(listener)) {}

  ConnectionId connection_of(std::string routing_id, const std::string& key);
  void forget(ConnectionId connection);
  [[nodiscard]] bool room_of(ConnectionId connection, std::size_t bytes_max) const;

  // Shared with packets in libzmq, which frees them in its own thread.
  std::shared_ptr<QueuedBytes> queued_ = std::make_shared<QueuedBytes>();
  Listener listener_;
  FrameReader reader_;
  ConnectionId last_;
  std::unordered_map<std::string, ConnectionId> by_routing_id_;
  std::unordered_map<ConnectionId, Connection> by_id_;
  std::list<ConnectionId> by_use_;  // the one silent longest comes first
  DropCounter drops_in_;
  DropCounter drops_out_;
  ClientTraffic traffic_;
};

}  // namespace paxledger::net
