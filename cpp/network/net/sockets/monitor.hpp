// The events of a socket's connections (zmq_socket_monitor).
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <zmq.hpp>

#include "base/result.hpp"
#include "network/net/sockets/context.hpp"
#include "network/net/sockets/frames.hpp"

namespace paxledger::net {

struct MonitorEvent {
  std::uint16_t kind = 0;  // ZMQ_EVENT_…
  int value = 0;           // for most kinds, the connection's descriptor
};

// One thread owns it. libzmq's I/O thread blocks on an event that has no reader, so stop() the
// monitor before it is destroyed.
class Monitor {
 public:
  // Errors: io.
  static Result<Monitor> open(Context& context, zmq::socket_t& socket, int kinds);
  static void stop(zmq::socket_t& socket);

  // Does not block. ZMQ_EVENT_MONITOR_STOPPED also if the context was shut down.
  [[nodiscard]] std::optional<MonitorEvent> next();
  // Becomes readable when there are new events, but only after next() has returned nothing.
  [[nodiscard]] int descriptor() const { return descriptor_; }

 private:
  explicit Monitor(zmq::socket_t pair)
      : pair_(std::move(pair)), descriptor_(pair_.get(zmq::sockopt::fd)) {}

  zmq::socket_t pair_;
  int descriptor_;
  FrameReader reader_;
};

}  // namespace paxledger::net
