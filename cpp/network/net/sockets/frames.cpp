#include "network/net/sockets/frames.hpp"

#include <cerrno>
#include <memory>
#include <utility>

namespace paxledger::net {

namespace {

enum class One : std::uint8_t { nothing, frame, failed };

One read_one(zmq::socket_t& socket, zmq::message_t& frame) {
  // Repeat after a signal, so that `nothing` is reliable.
  while (true) {
    try {
      return socket.recv(frame, zmq::recv_flags::dontwait) ? One::frame : One::nothing;
    } catch (const zmq::error_t& error) {
      if (error.num() != EINTR) return One::failed;
    }
  }
}

// Repeats after a signal, which would otherwise drop the packet.
bool send_one(zmq::socket_t& socket, zmq::message_t& frame, zmq::send_flags flags) {
  while (true) {
    try {
      return socket.send(frame, flags | zmq::send_flags::dontwait).has_value();
    } catch (const zmq::error_t& error) {
      if (error.num() != EINTR) throw;
    }
  }
}

// Smaller payloads are copied into the message, larger ones moved.
constexpr std::size_t kCopyBytesMax = 1024;

// Owns the payload of a message until libzmq has sent or dropped it.
class Owned {
 public:
  Owned(std::string payload, std::shared_ptr<QueuedBytes> queued)
      : payload_(std::move(payload)), queued_(std::move(queued)) {
    if (queued_) queued_->add(payload_.capacity());
  }
  Owned(const Owned&) = delete;
  Owned& operator=(const Owned&) = delete;
  ~Owned() {
    if (queued_) queued_->remove(payload_.capacity());
  }
  std::string& payload() { return payload_; }

 private:
  std::string payload_;
  std::shared_ptr<QueuedBytes> queued_;
};

void free_payload(void* /*data*/, void* hint) {
  const std::unique_ptr<Owned> owner(static_cast<Owned*>(hint));
}

zmq::message_t message_of(std::string payload, std::shared_ptr<QueuedBytes> queued) {
  if (payload.size() <= kCopyBytesMax) return {payload.data(), payload.size()};
  auto owner = std::make_unique<Owned>(std::move(payload), std::move(queued));
  zmq::message_t message(owner->payload().data(), owner->payload().size(), &free_payload,
                         owner.get());
  // The message owns it now.
  static_cast<void>(owner.release());  // NOLINT(bugprone-unused-return-value)
  return message;
}

}  // namespace

FrameReader::Got FrameReader::read(zmq::socket_t& socket) {
  ended_ = false;
  if (discarding_) return discard(socket);
  for (count_ = 0; count_ < kFramesMax;) {
    // libzmq delivers whole messages only, so the next frame is there.
    const One one = read_one(socket, frames_[count_]);
    if (one != One::frame) return one == One::nothing ? Got::nothing : Got::failed;
    ++count_;
    ended_ = !frames_[count_ - 1].more();
    if (ended_) return Got::message;
  }
  discarding_ = true;
  return Got::too_many;
}

FrameReader::Got FrameReader::discard(zmq::socket_t& socket) {
  count_ = 1;
  for (std::size_t i = 0; i < kDiscardAtOnce && discarding_; ++i) {
    const One one = read_one(socket, frames_[0]);
    if (one == One::failed) return Got::failed;
    ended_ = one == One::frame && !frames_[0].more();
    discarding_ = one == One::frame && !ended_;
  }
  return Got::discarding;
}

std::optional<FrameReader::MessageEnd> FrameReader::message_end() const {
  if (!ended_) return std::nullopt;
  const zmq::message_t& last = frames_[count_ - 1];
  return MessageEnd{zmq_msg_get(last.handle(), ZMQ_SRCFD), last.size()};
}

Sent send_packet(zmq::socket_t& socket, std::string_view routing_id, std::string payload,
                 std::shared_ptr<QueuedBytes> queued) {
  try {
    if (!routing_id.empty()) {
      zmq::message_t envelope(routing_id.data(), routing_id.size());
      if (!send_one(socket, envelope, zmq::send_flags::sndmore)) return Sent::queue_full;
    }
    // A ROUTER that took the first frame takes the others; a DEALER may still refuse here.
    zmq::message_t message = message_of(std::move(payload), std::move(queued));
    return send_one(socket, message, zmq::send_flags::none) ? Sent::yes : Sent::queue_full;
  } catch (const zmq::error_t&) {
    return Sent::not_connected;  // EHOSTUNREACH of a ROUTER, or a context that was shut down
  }
}

SharedBytes to_shared_bytes(const zmq::message_t& frame) {
  constexpr std::size_t kSharedBytesMin = std::size_t{16} << 10;
  if (frame.size() < kSharedBytesMin) return SharedBytes::copy_of(frame.to_string_view());
  const auto owner = std::make_shared<zmq::message_t>();
  owner->copy(const_cast<zmq::message_t&>(frame));  // Only increments a reference count.
  return {owner, owner->to_string_view()};
}

}  // namespace paxledger::net
