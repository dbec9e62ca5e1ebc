#include "network/net/sockets/monitor.hpp"

#include <atomic>
#include <cerrno>
#include <cstring>
#include <string>

#include "base/try.hpp"
#include "network/net/polling/descriptors.hpp"

namespace paxledger::net {

Result<Monitor> Monitor::open(Context& context, zmq::socket_t& socket, int kinds) {
  static std::atomic<std::uint64_t> count = 0;
  // Unbounded, so that libzmq's I/O thread never waits for the reader.
  ASSIGN_OR_RETURN(pair, context.open(zmq::socket_type::pair, {.messages_received_max = 0}));
  const std::string address = "inproc://monitor-" + std::to_string(++count);
  while (zmq_socket_monitor(socket.handle(), address.c_str(), kinds) != 0) {
    if (errno != EINTR) return descriptor_error("cannot open a socket", errno);
  }
  RETURN_IF_ERROR(connect(pair, address));
  return Monitor(std::move(pair));
}

void Monitor::stop(zmq::socket_t& socket) {
  zmq_socket_monitor(socket.handle(), nullptr, 0);
}

std::optional<MonitorEvent> Monitor::next() {
  const FrameReader::Got got = reader_.read(pair_);
  if (got == FrameReader::Got::failed) return MonitorEvent{ZMQ_EVENT_MONITOR_STOPPED, 0};
  if (got != FrameReader::Got::message) return std::nullopt;
  // kind:u16 value:u32 in host order, then a frame with the address.
  MonitorEvent event;
  const zmq::message_t& frame = reader_.frame(0);
  if (frame.size() >= sizeof event.kind + sizeof event.value) {
    std::memcpy(&event.kind, frame.data(), sizeof event.kind);
    std::memcpy(&event.value, frame.data<char>() + sizeof event.kind, sizeof event.value);
  }
  return event;
}

}  // namespace paxledger::net
