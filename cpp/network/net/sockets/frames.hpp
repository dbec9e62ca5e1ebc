// Reads and writes whole ZeroMQ messages, without blocking and without exceptions.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <zmq.hpp>

#include "base/bytes.hpp"

namespace paxledger::net {

// A message of more frames than this is read frame by frame and dropped.
inline constexpr std::size_t kFramesMax = 4;

// Reads messages of at most kFramesMax frames.
class FrameReader {
 public:
  enum class Got : std::uint8_t {
    nothing,     // there is no message
    message,     // frames() holds it
    too_many,    // a message of too many frames, which is dropped; reported once
    discarding,  // dropped more of that message; call again
    failed,      // the context was shut down
  };

  Got read(zmq::socket_t& socket);

  [[nodiscard]] std::size_t count() const { return count_; }
  // Precondition: index < count(), and read() has just returned `message`.
  [[nodiscard]] zmq::message_t& frame(std::size_t index) { return frames_[index]; }

  // The last frame of a message that was read or dropped.
  struct MessageEnd {
    int connection = -1;  // its descriptor
    std::size_t frame_bytes = 0;
  };
  // That of the last read(), if it reached one.
  [[nodiscard]] std::optional<MessageEnd> message_end() const;

 private:
  // Limits the time of one call.
  static constexpr std::size_t kDiscardAtOnce = 4096;

  Got discard(zmq::socket_t& socket);

  std::array<zmq::message_t, kFramesMax> frames_;
  std::size_t count_ = 0;
  bool discarding_ = false;
  bool ended_ = false;
};

enum class Sent : std::uint8_t { yes, queue_full, not_connected };

// Bytes of packets in libzmq's queues, whose own limits count messages only. Thread-safe.
class QueuedBytes {
 public:
  // `all`, if given, counts the same bytes.
  explicit QueuedBytes(std::shared_ptr<QueuedBytes> all = nullptr) : all_(std::move(all)) {}

  void add(std::size_t bytes) {
    bytes_ += bytes;
    if (all_) all_->add(bytes);
  }
  void remove(std::size_t bytes) {
    bytes_ -= bytes;
    if (all_) all_->remove(bytes);
  }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  std::atomic<std::size_t> bytes_ = 0;
  const std::shared_ptr<QueuedBytes> all_;
};

// Sends `payload`, after a frame with `routing_id` if that is not empty. `queued`, if given, counts
// packets of more than a kilobyte until they are sent.
Sent send_packet(zmq::socket_t& socket, std::string_view routing_id, std::string payload,
                 std::shared_ptr<QueuedBytes> queued = nullptr);

// A large frame is shared with libzmq instead of copied.
[[nodiscard]] SharedBytes to_shared_bytes(const zmq::message_t& frame);

}  // namespace paxledger::net
