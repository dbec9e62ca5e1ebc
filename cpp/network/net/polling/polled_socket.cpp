#include "network/net/polling/polled_socket.hpp"

#include <cerrno>
#include <cstddef>

#include "base/invariant.hpp"

namespace paxledger::net {

PolledSocket::PolledSocket(zmq::socket_t socket)
    : socket_(std::move(socket)), descriptor_(socket_.get(zmq::sockopt::fd)) {}

FrameReader::Got PolledSocket::read(FrameReader& reader) {
  const FrameReader::Got got = reader.read(socket_);
  idle_ = got == FrameReader::Got::nothing;
  if (idle_) has_room_ = false;  // The socket may have woken its reader because it was closed.
  return got;
}

Sent PolledSocket::send(std::string_view routing_id, std::string payload,
                        std::shared_ptr<QueuedBytes> queued) {
  idle_ = false;
  has_room_ = false;
  return send_packet(socket_, routing_id, std::move(payload), std::move(queued));
}

bool PolledSocket::is_writable() {
  if (!has_room_) poll_events();
  return has_room_;
}

bool PolledSocket::settle() {
  if (!idle_) poll_events();
  return idle_;
}

void PolledSocket::poll_events() {
  idle_ = false;
  int events = 0;
  std::size_t size = sizeof events;
  if (zmq_getsockopt(socket_.handle(), ZMQ_EVENTS, &events, &size) != 0) {
    invariant(errno == EINTR, "a socket of a living context tells its events");
    return;
  }
  idle_ = (events & ZMQ_POLLIN) == 0;
  has_room_ = (events & ZMQ_POLLOUT) != 0;
}

}  // namespace paxledger::net
