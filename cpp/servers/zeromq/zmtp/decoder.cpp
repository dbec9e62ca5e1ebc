#include "servers/zeromq/zmtp/decoder.hpp"

#include <algorithm>

#include "base/invariant.hpp"
#include "base/text.hpp"

namespace paxledger::zmtp {
namespace {

// Offsets in the greeting.
constexpr std::size_t kSignatureEndAt = 9;
constexpr std::size_t kMajorAt = 10;
constexpr std::size_t kMinorAt = 11;
constexpr std::size_t kMechanismAt = 12;
constexpr std::size_t kMechanismBytes = 20;

// A larger buffer is freed after its message.
constexpr std::size_t kIdleBytesMax = 4096;

std::uint8_t byte_at(std::string_view bytes, std::size_t at) {
  return static_cast<std::uint8_t>(bytes[at]);
}

std::string_view take_up_to(std::string_view& bytes, std::uint64_t count) {
  const std::string_view taken = bytes.substr(0, count);
  bytes.remove_prefix(taken.size());
  return taken;
}

// Takes a size of `size_bytes`, and then that many bytes.
std::optional<std::string_view> take_sized(std::string_view& bytes, std::size_t size_bytes) {
  if (bytes.size() < size_bytes) return std::nullopt;
  const std::uint64_t size = big_endian(take_up_to(bytes, size_bytes));
  if (bytes.size() < size) return std::nullopt;
  return take_up_to(bytes, size);
}

void empty_buffer(std::string& buffer) {
  if (buffer.capacity() > kIdleBytesMax) std::string().swap(buffer);
  buffer.clear();
}

}  // namespace

Event Decoder::next(std::string_view& bytes) {
  forget_reported();
  if (failure_ != Failure::none) bytes = {};
  Event event = Event::none;
  while (event == Event::none && !bytes.empty()) {
    switch (state_) {
      case State::greeting:
        event = read_greeting(bytes);
        break;
      case State::header:
        event = read_header(bytes);
        break;
      case State::body:
        event = read_body(bytes);
        break;
    }
  }
  return event;
}

bool Decoder::is_inside_message() const {
  const bool has_header = state_ == State::header && !header_.empty();
  const bool is_in_frame = has_header ? (byte_at(header_, 0) & kCommandFlag) == 0
                                      : state_ == State::body && !is_command();
  return is_in_frame || is_skipping_ || !frame_ends_.empty();
}

void Decoder::forget_reported() {
  frames_.clear();
  data_ = {};
  if (state_ != State::body && !command_.empty()) empty_buffer(command_);
  if (!is_message_reported_) return;
  empty_buffer(message_);
  frame_ends_.clear();
  is_skipping_ = false;
  is_message_reported_ = false;
}

// An older peer waits for an answer before it has sent 64 bytes, so each field is checked as soon
// as it has arrived.
Event Decoder::read_greeting(std::string_view& bytes) {
  header_ += take_up_to(bytes, kGreetingBytes - header_.size());
  const std::string_view greeting = header_;
  if (byte_at(greeting, 0) != 0xFF) return fail(Failure::not_zmtp);
  if (greeting.size() > kSignatureEndAt && (byte_at(greeting, kSignatureEndAt) & 1) == 0)
    return fail(Failure::not_zmtp);
  if (greeting.size() > kMajorAt && byte_at(greeting, kMajorAt) < 3)
    return fail(Failure::old_version);
  if (greeting.size() < kGreetingBytes) return Event::none;

  std::string_view mechanism = greeting.substr(kMechanismAt, kMechanismBytes);
  mechanism = mechanism.substr(0, mechanism.find_last_not_of('\0') + 1);
  if (mechanism != to_string(mechanism_)) return fail(Failure::mechanism, mechanism);
  peer_.has_commands = byte_at(greeting, kMajorAt) > 3 || byte_at(greeting, kMinorAt) > 0;
  header_.clear();
  state_ = State::header;
  return Event::none;
}

Event Decoder::read_header(std::string_view& bytes) {
  const std::size_t header_bytes = header_bytes_of(header_.empty() ? bytes[0] : header_[0]);
  std::string_view header = take_up_to(bytes, header_bytes - header_.size());
  if (header.size() < header_bytes) header = header_.append(header);
  if (header.size() < header_bytes) return Event::none;
  flags_ = byte_at(header, 0);
  body_left_ = big_endian(header.substr(1));
  header_.clear();

  if (is_command()) {
    if (body_left_ > limits_.command_bytes || (flags_ & kMoreFlag) != 0)
      return fail(Failure::malformed);
    command_.clear();
  } else if (!is_ready_) {
    return fail(Failure::malformed);
  } else if (frame_ends_.size() == limits_.frames ||
             body_left_ > limits_.message_bytes - message_.size()) {
    is_skipping_ = true;
  } else if (!is_skipping_ && frame_ends_.empty() && (flags_ & kMoreFlag) == 0 &&
             body_left_ <= bytes.size()) {
    frames_.push_back(take_up_to(bytes, body_left_));
    return end_message();
  }
  state_ = State::body;
  return read_body(bytes);
}

Event Decoder::read_body(std::string_view& bytes) {
  const std::string_view part = take_up_to(bytes, body_left_);
  body_left_ -= part.size();
  if (is_command()) {
    command_ += part;
  } else if (!is_skipping_) {
    message_ += part;
  }
  invariant(message_.size() <= limits_.message_bytes, "a decoder keeps no more than its limit");
  if (body_left_ > 0) return Event::none;
  state_ = State::header;
  return is_command() ? end_command() : end_frame();
}

Event Decoder::end_frame() {
  if (!is_skipping_) frame_ends_.push_back(message_.size());
  if ((flags_ & kMoreFlag) != 0) return Event::none;
  std::size_t start = 0;
  for (const std::size_t end : frame_ends_) {
    frames_.push_back(std::string_view(message_).substr(start, end - start));
    start = end;
  }
  is_message_reported_ = true;
  return is_skipping_ ? Event::too_large : end_message();
}

Event Decoder::end_message() {
  const std::string_view first = frames_.front();
  if (!is_subscriber() || first.empty() || byte_at(first, 0) > 1) return Event::message;
  data_ = first.substr(1);
  return byte_at(first, 0) == 1 ? Event::subscribe : Event::cancel;
}

Event Decoder::end_command() {
  std::string_view data = command_;
  const std::optional<std::string_view> name = take_sized(data, 1);
  if (!name) return fail(Failure::malformed);
  if (name == "ERROR") return fail(Failure::refused, take_sized(data, 1).value_or(""));
  if (!is_ready_ && mechanism_ == Mechanism::curve) {
    data_ = command_;
    return Event::handshake;
  }
  if (!is_ready_) return name == "READY" ? take_metadata(data) : fail(Failure::malformed);

  if (name == "PING") {
    constexpr std::size_t kTimeToLiveBytes = 2;
    if (data.size() < kTimeToLiveBytes) return fail(Failure::malformed);
    const std::uint64_t tenths = big_endian(data.substr(0, kTimeToLiveBytes));
    time_to_live_ = std::chrono::milliseconds(100 * tenths);
    data_ = data.substr(kTimeToLiveBytes, kContextBytesMax);
    return Event::ping;
  }
  if (name == "PONG") {
    data_ = data;
    return Event::pong;
  }
  if (is_subscriber() && (name == "SUBSCRIBE" || name == "CANCEL")) {
    data_ = data;
    return name == "SUBSCRIBE" ? Event::subscribe : Event::cancel;
  }
  command_.clear();  // A later version may have more commands.
  return Event::none;
}

Event Decoder::take_metadata(std::string_view metadata) {
  std::optional<std::string_view> type_name;
  while (!metadata.empty()) {
    const auto name = take_sized(metadata, 1);
    const auto value = name ? take_sized(metadata, 4) : std::nullopt;
    if (!name || !value) return fail(Failure::malformed);
    if (lower_ascii(*name) == "socket-type") type_name = value;
    if (lower_ascii(*name) == "identity") peer_.routing_id = *value;
  }
  if (!type_name) return fail(Failure::malformed);
  const std::optional<SocketType> type = parse_socket_type(*type_name);
  if (!type) return fail(Failure::socket_type, *type_name);
  peer_.type = *type;
  is_ready_ = true;
  return Event::ready;
}

Event Decoder::fail(Failure failure, std::string_view data) {
  failure_ = failure;
  data_ = data;
  return Event::failed;
}

}  // namespace paxledger::zmtp
