// ZeroMQ's context, and sockets with the bounds that every socket of Paxledger has.
//
// Functions of this module do not throw, although cppzmq does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <zmq.hpp>

#include "base/result.hpp"
#include "base/time.hpp"
#include "network/net/addresses/address.hpp"

namespace paxledger::net {

// From the TCP connection to the end of ZeroMQ's handshake.
inline constexpr Duration kHandshakeTimeout = std::chrono::seconds(5);

// Bounds of one socket.
struct SocketBounds {
  int messages_to_send_max = 256;      // waiting to be sent, per connection
  int messages_received_max = 256;     // received but not yet read, per connection
  std::int64_t frame_bytes_max = 0;    // a connection that sends a larger frame is closed; 0: 8 MiB
  int connections_waiting_max = 4096;  // listen backlog
};

// Owns libzmq's I/O thread. Must outlive every socket that it opened. Thread-safe.
class Context {
 public:
  // libzmq allows no more sockets than this. An outgoing connection takes three.
  static constexpr int kSocketsMax = 65'535;

  // Errors: io.
  static Result<Context> create(int sockets_max = ZMQ_MAX_SOCKETS_DFLT);

  // A socket with IMMEDIATE, LINGER 0, reconnection after 20 … 500 ms and TCP keepalive. Routers
  // have ROUTER_MANDATORY, so that sending to a closed connection fails. Errors: io.
  Result<zmq::socket_t> open(zmq::socket_type kind, const SocketBounds& bounds);

  // Stops all sockets' blocking calls; the destructor waits for them to be closed.
  void shutdown();

 private:
  explicit Context(zmq::context_t context) : context_(std::move(context)) {}
  zmq::context_t context_;
};

// "tcp://HOST:PORT", where port 0 lets bind() choose one. Errors: as parse_address().
Result<Address> parse_endpoint(std::string_view endpoint);

// Listens at every address of the host that this machine has, and waits for the lookup of a name.
// Errors: configuration (not loopback); io, with the endpoint and the reason (address in use, …).
Result<void> bind(zmq::socket_t& socket, const std::string& endpoint, bool loopback_only = false);
// For inproc:// and IP addresses: libzmq would look a name up on its I/O thread. See Dialer.
// Errors: io.
Result<void> connect(zmq::socket_t& socket, const std::string& endpoint);

// The actual address of a bound socket, for example after binding to port 0.
[[nodiscard]] std::string bound_endpoint(const zmq::socket_t& socket);

// For connections that are not encrypted: allows 127.x.y.z, [::1] and localhost. Looks nothing up.
// Errors: configuration.
Result<void> check_loopback(std::string_view endpoint);

}  // namespace paxledger::net
