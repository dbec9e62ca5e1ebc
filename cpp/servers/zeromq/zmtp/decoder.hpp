// Reads what one peer sends: bytes go in, and events come out. protocol.hpp has the grammar.
//
// The bytes may arrive in pieces of any size, and a peer may announce any size. So the decoder
// copies a message only as its bytes arrive, and skips the rest of one that exceeds the limits.
// A message of one frame that has arrived whole is not copied at all.
//
// Invariants:
//  1. The events do not depend on how the bytes are cut into pieces.
//  2. The first event is `ready` or `failed`, except for those of a CURVE handshake. After
//     `failed`, it ignores all bytes.
//  3. It keeps at most Limits::message_bytes of a message, and Limits::command_bytes of a command.
//  4. A message is reported only when its last byte has arrived.
#pragma once

#include <vector>

#include "base/time.hpp"
#include "servers/zeromq/zmtp/protocol.hpp"

namespace paxledger::zmtp {

struct Limits {
  std::size_t message_bytes = std::size_t{2} << 20;  // of all frames together
  std::size_t frames = 1000;
  std::size_t command_bytes = std::size_t{64} << 10;  // A larger command is malformed.
};

enum class Event : std::uint8_t {
  none,       // All bytes are used, and more are needed.
  ready,      // The handshake is complete: see peer().
  message,    // See frames().
  too_large,  // A message was skipped. frames() has those that came before it passed a limit.
  subscribe,  // data() is the prefix. Only SUB and XSUB have this and the next one.
  cancel,     // data() is the prefix.
  ping,       // data() is the context. See also time_to_live().
  pong,       // data() is the context.
  failed,     // See failure().
  handshake,  // With CURVE, a command before take_metadata(). data() has it with its name.
};

enum class Failure : std::uint8_t {
  none,
  not_zmtp,     // another protocol, or ZMTP 1
  old_version,  // ZMTP 2
  mechanism,    // not the expected one; data() is its name, such as "PLAIN".
  socket_type,  // data() is a name that SocketType does not have.
  refused,      // The peer has sent ERROR, and data() is its reason.
  malformed,
};

struct Peer {
  SocketType type = SocketType::pair;
  bool has_commands = false;  // The peer speaks version 3.1 or later.
  std::string routing_id;     // ZMQ_ROUTING_ID; empty if the program has set none
};

class Decoder {
 public:
  explicit Decoder(const Limits& limits = {}, Mechanism mechanism = Mechanism::null)
      : limits_(limits), mechanism_(mechanism) {}

  // Removes bytes from the front of `bytes`, up to the end of the next event.
  [[nodiscard]] Event next(std::string_view& bytes);
  // Ends a CURVE handshake, and gives `ready` or `failed`. Later bytes must be decrypted.
  [[nodiscard]] Event take_metadata(std::string_view metadata);

  // The parts of the last event are valid until the next call, and may point into `bytes`.
  [[nodiscard]] Frames frames() const { return frames_; }
  [[nodiscard]] std::string_view data() const { return data_; }
  // Returns for how long the peer may be silent after its last PING; zero if without a limit.
  [[nodiscard]] Duration time_to_live() const { return time_to_live_; }

  [[nodiscard]] Mechanism mechanism() const { return mechanism_; }
  [[nodiscard]] bool has_greeting() const { return state_ != State::greeting; }
  [[nodiscard]] const Peer& peer() const { return peer_; }
  [[nodiscard]] Failure failure() const { return failure_; }
  // Returns whether a message has begun and not ended. Call it after Event::none.
  [[nodiscard]] bool is_inside_message() const;
  [[nodiscard]] std::size_t held_bytes() const { return message_.size() + command_.size(); }

 private:
  enum class State : std::uint8_t { greeting, header, body };

  // Each of these gives Event::none if it has used its bytes without an event.
  Event read_greeting(std::string_view& bytes);
  Event read_header(std::string_view& bytes);
  Event read_body(std::string_view& bytes);
  Event end_frame();
  Event end_message();
  Event end_command();
  Event fail(Failure failure, std::string_view data = {});
  void forget_reported();

  [[nodiscard]] bool is_command() const { return (flags_ & kCommandFlag) != 0; }
  [[nodiscard]] bool is_subscriber() const {
    return peer_.type == SocketType::sub || peer_.type == SocketType::xsub;
  }

  Limits limits_;
  Mechanism mechanism_;
  State state_ = State::greeting;
  Failure failure_ = Failure::none;
  bool is_ready_ = false;
  Peer peer_;

  std::string header_;  // the part of the greeting, or of a frame's header, that has arrived
  std::uint8_t flags_ = 0;
  std::uint64_t body_left_ = 0;
  // A command may come between two frames of a message, so each has a buffer of its own.
  std::string command_;
  std::string message_;
  std::vector<std::size_t> frame_ends_;  // offsets in `message_`
  bool is_skipping_ = false;
  bool is_message_reported_ = false;

  std::vector<std::string_view> frames_;
  std::string_view data_;
  Duration time_to_live_{};
};

}  // namespace paxledger::zmtp
