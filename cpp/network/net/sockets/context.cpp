#include "network/net/sockets/context.hpp"

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/os/descriptor.hpp"
#include "base/try.hpp"
#include "network/net/polling/descriptors.hpp"
#include "network/wire/unpack.hpp"

namespace paxledger::net {

namespace {

constexpr int kReconnectMilliseconds = 20;
constexpr int kReconnectMillisecondsMax = 500;
constexpr int kHandshakeMilliseconds = kHandshakeTimeout / std::chrono::milliseconds(1);
// TCP keepalive gives an OutageDetector something to hear, and closes accepted connections that are
// half-open. Why not ZMTP's heartbeats: docs/decisions/0007.
constexpr int kKeepaliveIdleSeconds = 1;
constexpr int kKeepaliveIntervalSeconds = 1;
constexpr int kKeepaliveProbes = 10;

// Converts cppzmq's exceptions to errors, and repeats the action after a signal.
template <class Action>
Result<void> guarded(const std::string& what, Action action) {
  while (true) {
    try {
      action();
      return {};
    } catch (const zmq::error_t& error) {
      if (error.num() == EMFILE) return descriptor_error(what, error.num());
      if (error.num() != EINTR) return Error{ErrorCode::io, what + ": " + error.what()};
    }
  }
}

bool is_ipv6(std::string_view endpoint) {
  return endpoint.find('[') != std::string_view::npos;
}

// Whether `count` more descriptors can be opened.
bool has_descriptors(int count) {
  std::vector<os::Descriptor> opened;
  for (int i = 0; i < count; ++i) {
    if (!opened.emplace_back(eventfd(0, EFD_CLOEXEC)).is_open()) return false;
  }
  return true;
}

Error refused(std::string_view endpoint, std::string_view reason) {
  return Error{ErrorCode::configuration,
               "\"" + std::string(endpoint) + "\": " + std::string(reason) +
                   "; no keys are configured, and without them a node neither listens nor connects "
                   "beyond this machine (expected tcp://127.0.0.1:PORT or tcp://[::1]:PORT)"};
}

Result<void> bind_to(zmq::socket_t& socket, const std::string& endpoint, const std::string& shown) {
  return guarded("cannot listen at " + shown, [&] {
    socket.set(zmq::sockopt::ipv6, is_ipv6(endpoint));
    socket.bind(endpoint);
  });
}

}  // namespace

Result<Context> Context::create(int sockets_max) {
  constexpr int kIoThreads = 1;
  // libzmq starts its threads with the first socket, and aborts the process if a thread gets no
  // descriptors (epoll.cpp). So check for free descriptors and start the threads here.
  if (!has_descriptors(2 * (kIoThreads + 1) + 4)) {
    return Error{ErrorCode::io, "cannot start ZeroMQ: too many open files (see ulimit -n)"};
  }
  try {
    zmq::context_t context(kIoThreads, sockets_max);
    // Else a received frame of a few bytes may keep a buffer of 18 KiB alive, which no bound
    // counts.
    constexpr int kZeroCopyReceive = 10;  // ZMQ_ZERO_COPY_RECV, which only the draft API names
    zmq_ctx_set(context.handle(), kZeroCopyReceive, 0);
    const zmq::socket_t first(context, zmq::socket_type::pair);
    return Context(std::move(context));
  } catch (const zmq::error_t& error) {
    return Error{ErrorCode::io, std::string("cannot start ZeroMQ: ") + error.what()};
  }
}

Result<zmq::socket_t> Context::open(zmq::socket_type kind, const SocketBounds& bounds) {
  zmq::socket_t socket;
  RETURN_IF_ERROR(guarded("cannot open a socket", [&] {
    socket = zmq::socket_t(context_, kind);
    socket.set(zmq::sockopt::linger, 0);
    socket.set(zmq::sockopt::immediate, true);
    socket.set(zmq::sockopt::sndhwm, bounds.messages_to_send_max);
    socket.set(zmq::sockopt::rcvhwm, bounds.messages_received_max);
    socket.set(zmq::sockopt::maxmsgsize, bounds.frame_bytes_max > 0
                                             ? bounds.frame_bytes_max
                                             : static_cast<std::int64_t>(wire::kFrameBytesMax));
    socket.set(zmq::sockopt::backlog, bounds.connections_waiting_max);
    socket.set(zmq::sockopt::reconnect_ivl, kReconnectMilliseconds);
    socket.set(zmq::sockopt::reconnect_ivl_max, kReconnectMillisecondsMax);
    socket.set(zmq::sockopt::handshake_ivl, kHandshakeMilliseconds);
    socket.set(zmq::sockopt::tcp_keepalive, 1);
    socket.set(zmq::sockopt::tcp_keepalive_idle, kKeepaliveIdleSeconds);
    socket.set(zmq::sockopt::tcp_keepalive_intvl, kKeepaliveIntervalSeconds);
    socket.set(zmq::sockopt::tcp_keepalive_cnt, kKeepaliveProbes);
    if (kind == zmq::socket_type::router) socket.set(zmq::sockopt::router_mandatory, true);
  }));
  return socket;
}

void Context::shutdown() {
  context_.shutdown();
}

Result<Address> parse_endpoint(std::string_view endpoint) {
  constexpr std::string_view kScheme = "tcp://";
  if (!endpoint.starts_with(kScheme)) {
    return Error{ErrorCode::configuration, "it does not begin with tcp://"};
  }
  std::string text(endpoint.substr(kScheme.size()));
  const bool is_any_port = text.ends_with(":0");
  if (is_any_port) text.back() = '1';
  auto address = parse_address(text);
  if (address && is_any_port) address->port = 0;
  return address;
}

Result<void> bind(zmq::socket_t& socket, const std::string& endpoint, bool loopback_only) {
  if (endpoint.starts_with("inproc://")) return bind_to(socket, endpoint, endpoint);
  const auto failed = [&](const Error& error) {
    return Error{error.code, "cannot listen at " + endpoint + ": " + error.message};
  };
  const auto address = parse_endpoint(endpoint);
  if (!address) return failed(address.error());
  auto found = resolve(*address);
  if (!found) return failed(found.error());
  if (loopback_only) {
    std::erase_if(*found, [](const Address& each) { return !each.is_loopback(); });
    if (found->empty()) {
      return refused(endpoint, "not an address of this machine's loopback interface");
    }
  }
  if (std::ranges::any_of(*found, is_local)) std::erase_if(*found, std::not_fn(is_local));
  if (address->port == 0) found->resize(1);  // each would get another port
  for (const Address& each : *found) {
    RETURN_IF_ERROR(bind_to(socket, each.tcp(), endpoint));
  }
  return {};
}

Result<void> connect(zmq::socket_t& socket, const std::string& endpoint) {
  return guarded("cannot connect to " + endpoint, [&] {
    if (is_ipv6(endpoint)) socket.set(zmq::sockopt::ipv6, true);
    socket.connect(endpoint);
  });
}

std::string bound_endpoint(const zmq::socket_t& socket) {
  std::string endpoint;
  const auto asked = guarded("cannot ask a socket where it listens",
                             [&] { endpoint = socket.get(zmq::sockopt::last_endpoint); });
  return asked ? endpoint : std::string();
}

Result<void> check_loopback(std::string_view endpoint) {
  const auto address = parse_endpoint(endpoint);
  if (!address) return refused(endpoint, address.error().message);
  if (address->is_loopback() || address->host == "localhost") return {};
  return refused(endpoint, "not an address of this machine's loopback interface");
}

}  // namespace paxledger::net
