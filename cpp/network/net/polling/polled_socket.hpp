// A ZeroMQ socket that can be polled with ppoll.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <zmq.hpp>

#include "network/net/sockets/frames.hpp"

namespace paxledger::net {

// zmq_poll makes at least four system calls per socket. Polling the sockets' descriptors (ZMQ_FD)
// takes one for all. But a descriptor is edge-triggered: any call on the socket, even a send, may
// clear its signal while a message is still unread.
//
// So a thread may sleep on descriptor() only while the socket is idle: after the last send or
// receive, a receive found nothing, or ZMQ_EVENTS did not report a message. settle() checks this.
//
// Invariant: idle_ is false after every call that may have cleared a signal with a message left.
// All calls on the socket therefore go through this class.
//
// One thread owns it.
class PolledSocket {
 public:
  explicit PolledSocket(zmq::socket_t socket);

  // As FrameReader::read.
  FrameReader::Got read(FrameReader& reader);
  // As send_packet.
  Sent send(std::string_view routing_id, std::string payload,
            std::shared_ptr<QueuedBytes> queued = nullptr);

  // Whether a packet can be sent now. If not, descriptor() becomes readable when that changes,
  // unless the socket is used meanwhile.
  [[nodiscard]] bool is_writable();

  // Whether a thread may sleep on descriptor(). If not, read first.
  [[nodiscard]] bool settle();
  // Becomes readable when an idle socket may have a message.
  [[nodiscard]] int descriptor() const { return descriptor_; }

  // For calls that neither send nor receive.
  [[nodiscard]] zmq::socket_t& raw() { return socket_; }
  [[nodiscard]] const zmq::socket_t& raw() const { return socket_; }

 private:
  // Asks for ZMQ_EVENTS, which takes system calls.
  void poll_events();

  zmq::socket_t socket_;
  int descriptor_;
  bool idle_ = false;
  bool has_room_ = false;  // ZMQ_EVENTS has said so, and nothing was sent since.
};

}  // namespace paxledger::net
