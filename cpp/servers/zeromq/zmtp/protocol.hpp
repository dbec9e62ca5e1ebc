// ZMTP 3, the protocol of ZeroMQ (RFC 37). This folder has no I/O and no clock. This file writes
// the protocol, and decoder.hpp reads it. The mechanism CURVE (../curve) replaces `ready`, and
// wraps all later frames.
//
//   stream   := greeting ready ( frame | command )*
//   greeting := 0xFF padding:8 0x7F major:u8 minor:u8 mechanism:20 as_server:u8 filler:31
//   frame    := flags:u8 size body            flags: 1 (more frames follow), 2 (long), 4 (command)
//   size     := u8, or u64 if the frame is long. All numbers are big-endian.
//   command  := a frame whose body is name_size:u8 name data
//   ready    := the command READY with metadata
//   metadata := { name_size:u8 name value_size:u32 value }*
//
// Version 3.1 has the commands PING, PONG, SUBSCRIBE and CANCEL. In version 3.0, a subscription is
// a message that begins with the byte 1, and its end one that begins with 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace paxledger::zmtp {

using Frames = std::span<const std::string_view>;

inline constexpr std::size_t kGreetingBytes = 64;
inline constexpr std::size_t kContextBytesMax = 16;  // of a PING or a PONG

inline constexpr std::uint8_t kMoreFlag = 1;
inline constexpr std::uint8_t kLongFlag = 2;
inline constexpr std::uint8_t kCommandFlag = 4;

enum class Mechanism : std::uint8_t { null, curve };

enum class SocketType : std::uint8_t {
  pub,
  xpub,
  push,
  req,
  dealer,
  sub,
  xsub,
  pull,
  rep,
  router,
  pair,
};

// Returns the name in the protocol, such as "PUB".
[[nodiscard]] std::string_view to_string(SocketType type);
[[nodiscard]] std::string_view to_string(Mechanism mechanism);
[[nodiscard]] std::optional<SocketType> parse_socket_type(std::string_view name);
// Returns a type that a socket of this type accepts as its peer.
[[nodiscard]] SocketType counterpart_of(SocketType type);

// Precondition: there are at most 8 bytes.
[[nodiscard]] std::uint64_t big_endian(std::string_view bytes);
// Returns the size of the header of a frame that begins with this byte.
[[nodiscard]] constexpr std::size_t header_bytes_of(char flags) {
  return (flags & kLongFlag) != 0 ? 9 : 2;
}

// Appends the greeting of version 3.1.
void append_greeting(std::string& out, Mechanism mechanism = Mechanism::null,
                     bool as_server = false);
[[nodiscard]] std::string metadata_of(SocketType own_type);
void append_ready(std::string& out, SocketType own_type);

void append_frame_header(std::string& out, std::uint8_t flags, std::uint64_t size);
void append_command(std::string& out, std::string_view name, std::string_view data);
void append_frame(std::string& out, std::string_view body, bool has_more);
// Precondition: there is at least one frame.
void append_message(std::string& out, Frames frames);
// Appends a subscription in the form of version 3.1, or else in that of 3.0.
void append_subscription(std::string& out, std::string_view prefix, bool as_command);
void append_cancel(std::string& out, std::string_view prefix, bool as_command);

// Precondition of both: the context has at most kContextBytesMax, and the peer speaks version 3.1.
void append_ping(std::string& out, std::string_view context);
void append_pong(std::string& out, std::string_view context);
// Appends commands that libzmq ignores, with more bytes than it reads at once.
void append_padding(std::string& out);

}  // namespace paxledger::zmtp
