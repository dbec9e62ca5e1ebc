#include "servers/zeromq/zmtp/protocol.hpp"

#include <algorithm>
#include <array>

#include "base/invariant.hpp"

namespace paxledger::zmtp {
namespace {

// In the order of SocketType.
constexpr std::array<std::string_view, 11> kTypeNames = {
    "PUB", "XPUB", "PUSH", "REQ", "DEALER", "SUB", "XSUB", "PULL", "REP", "ROUTER", "PAIR"};

}  // namespace

std::uint64_t big_endian(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}

void append_frame_header(std::string& out, std::uint8_t flags, std::uint64_t size) {
  const bool is_long = size > UINT8_MAX;
  std::array<char, 9> header{};
  header[0] = static_cast<char>(is_long ? flags | kLongFlag : flags);
  const std::size_t size_bytes = is_long ? 8 : 1;
  for (std::size_t i = size_bytes; i > 0; --i, size >>= 8) header[i] = static_cast<char>(size);
  out.append(header.data(), 1 + size_bytes);
}

void append_command(std::string& out, std::string_view name, std::string_view data) {
  append_frame_header(out, kCommandFlag, 1 + name.size() + data.size());
  out += static_cast<char>(name.size());
  out.append(name).append(data);
}

std::string_view to_string(SocketType type) {
  return kTypeNames.at(static_cast<std::size_t>(type));
}

std::optional<SocketType> parse_socket_type(std::string_view name) {
  const auto* const found = std::ranges::find(kTypeNames, name);
  if (found == kTypeNames.end()) return std::nullopt;
  return static_cast<SocketType>(found - kTypeNames.begin());
}

SocketType counterpart_of(SocketType type) {
  switch (type) {
    case SocketType::pub:
    case SocketType::xpub:
      return SocketType::sub;
    case SocketType::sub:
    case SocketType::xsub:
      return SocketType::pub;
    case SocketType::push:
      return SocketType::pull;
    case SocketType::pull:
      return SocketType::push;
    case SocketType::req:
    case SocketType::dealer:
      return SocketType::router;
    case SocketType::rep:
    case SocketType::router:
      return SocketType::dealer;
    case SocketType::pair:
      break;
  }
  return SocketType::pair;
}

std::string_view to_string(Mechanism mechanism) {
  return mechanism == Mechanism::curve ? "CURVE" : "NULL";
}

void append_greeting(std::string& out, Mechanism mechanism, bool as_server) {
  constexpr std::size_t kAsServerAt = 32;
  const std::size_t start = out.size();
  out += '\xFF';
  out.append(8, '\0');
  out.append("\x7F\x03\x01").append(to_string(mechanism));
  out.resize(start + kGreetingBytes, '\0');
  out[start + kAsServerAt] = as_server ? '\1' : '\0';
}

std::string metadata_of(SocketType own_type) {
  const std::string_view type = to_string(own_type);
  std::string metadata = "\x0BSocket-Type";
  metadata.append(3, '\0');
  metadata += static_cast<char>(type.size());
  return metadata.append(type);
}

void append_ready(std::string& out, SocketType own_type) {
  append_command(out, "READY", metadata_of(own_type));
}

void append_frame(std::string& out, std::string_view body, bool has_more) {
  append_frame_header(out, has_more ? kMoreFlag : 0, body.size());
  out.append(body);
}

void append_message(std::string& out, Frames frames) {
  invariant(!frames.empty(), "a message has a frame");
  for (std::size_t i = 0; i < frames.size(); ++i) {
    append_frame(out, frames[i], i + 1 < frames.size());
  }
}

void append_subscription(std::string& out, std::string_view prefix, bool as_command) {
  if (as_command) return append_command(out, "SUBSCRIBE", prefix);
  append_frame(out, std::string(1, '\1').append(prefix), false);
}

void append_cancel(std::string& out, std::string_view prefix, bool as_command) {
  if (as_command) return append_command(out, "CANCEL", prefix);
  append_frame(out, std::string(1, '\0').append(prefix), false);
}

void append_ping(std::string& out, std::string_view context) {
  invariant(context.size() <= kContextBytesMax, "the context of a PING is short");
  const std::string no_time_to_live(2, '\0');
  append_command(out, "PING", no_time_to_live + std::string(context));
}

void append_pong(std::string& out, std::string_view context) {
  invariant(context.size() <= kContextBytesMax, "the context of a PONG is short");
  append_command(out, "PONG", context);
}

// libzmq reads 8 KiB at once. Each command stays below a ZMQ_MAXMSGSIZE of 1,000, also with CURVE.
void append_padding(std::string& out) {
  constexpr int kCommands = 9;
  static constexpr std::array<char, 900> kZeros{};
  for (int i = 0; i < kCommands; ++i) append_command(out, "PAD", {kZeros.data(), kZeros.size()});
}

}  // namespace paxledger::zmtp
