#include "zeromq/comparison/differences.hpp"

#include "zeromq/comparison/streams.hpp"

namespace paxledger::zmtp::comparison {
namespace {

struct WalkedFrame {
  std::uint8_t flags = 0;
  std::string_view body;
};

// Removes a size of `size_bytes` and that many bytes from the front, if they are there.
std::optional<std::string_view> cut_field(std::string_view& bytes, std::size_t size_bytes) {
  if (bytes.size() < size_bytes) return std::nullopt;
  std::uint64_t size = 0;
  for (const unsigned char byte : bytes.substr(0, size_bytes)) size = size * 256 + byte;
  if (size > bytes.size() - size_bytes) return std::nullopt;
  const std::string_view field = bytes.substr(size_bytes, size);
  bytes.remove_prefix(size_bytes + size);
  return field;
}

std::optional<WalkedFrame> cut_frame(std::string_view& bytes) {
  if (bytes.empty()) return std::nullopt;
  const auto flags = static_cast<std::uint8_t>(bytes.front());
  bytes.remove_prefix(1);
  const auto body = cut_field(bytes, (flags & kLongFlag) != 0 ? 8 : 1);
  if (!body) return std::nullopt;
  return WalkedFrame{flags, *body};
}

// These two return an empty reason if there is none.
std::string_view reason_in_ready(WalkedFrame frame) {
  if (cut_field(frame.body, 1) != "READY") return {};
  if ((frame.flags & (kCommandFlag | kMoreFlag)) != kCommandFlag) return kReadyAsMessage;
  int types = 0;
  while (!frame.body.empty()) {
    const auto name = cut_field(frame.body, 1);
    if (!name) return {};
    if (!cut_field(frame.body, 4))
      return frame.body.empty() || frame.body.size() == 4 ? kCutProperty : std::string_view();
    if (name == "Socket-Type") ++types;
  }
  return types == 1 ? std::string_view() : kUnclearType;
}

std::string_view reason_in_command(WalkedFrame frame, bool is_subscriber) {
  const auto name = cut_field(frame.body, 1);
  if (!name || (frame.flags & kMoreFlag) != 0 || (name == "PING" && frame.body.size() < 2))
    return kMalformedCommand;
  if (name == "ERROR") return kLateError;
  if (!is_subscriber && (name == "SUBSCRIBE" || name == "CANCEL")) return kStraySubscription;
  return {};
}

}  // namespace

// libzmq knows no version 2 in this byte, which ZMTP 2 fills with 1, and takes it for a later one.
bool greets_with_version_3(std::string_view stream) {
  return stream.size() >= kGreetingBytes && stream[0] == '\xFF' && (stream[9] & 1) != 0 &&
         static_cast<std::uint8_t>(stream[10]) >= 2;
}

std::optional<Difference> find_difference(std::string_view stream, SocketType own_type) {
  if (!greets_with_version_3(stream) || stream[10] == 2) return Difference{0, kOldVersion};
  std::string_view rest = stream.substr(kGreetingBytes);
  const auto ready = cut_frame(rest);
  if (!ready) return std::nullopt;
  if (const auto reason = reason_in_ready(*ready); !reason.empty()) return Difference{0, reason};

  const bool is_subscriber = own_type == SocketType::pub;
  std::size_t message_offset = stream.size() - rest.size();
  std::size_t message_bytes = 0;
  bool is_inside = false;
  while (const auto frame = cut_frame(rest)) {
    std::string_view reason;
    if ((frame->flags & kCommandFlag) != 0) {
      reason = reason_in_command(*frame, is_subscriber);
    } else {
      message_bytes += frame->body.size();
      is_inside = (frame->flags & kMoreFlag) != 0;
      if (message_bytes > kMessageBytesMax) reason = kTooLarge;
      if (is_inside && is_subscriber) reason = kFramesOfSubscriber;
    }
    if (!reason.empty()) return Difference{message_offset, reason};
    if (is_inside) continue;
    message_offset = stream.size() - rest.size();
    message_bytes = 0;
  }
  return std::nullopt;
}

}  // namespace paxledger::zmtp::comparison
