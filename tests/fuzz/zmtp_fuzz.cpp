// The parser of ZMTP, which reads what any program sends to the ZeroMQ front.
//
// An input is a byte that chooses the sizes of the pieces, and then the stream. The limits are
// small, so that short inputs exceed them.
#include <sanitizer/allocator_interface.h>

#include "base/invariant.hpp"
#include "fuzz/target.hpp"
#include "servers/zeromq/zmtp/decoder.hpp"

namespace paxledger::fuzz {
namespace {

constexpr zmtp::Limits kZmtpLimits{.message_bytes = 300, .frames = 6, .command_bytes = 100};
// A buffer may have twice the capacity that it needs, and a frame costs two entries of lists.
constexpr std::size_t kZmtpHeapBytesMax =
    2 * (zmtp::kGreetingBytes + kZmtpLimits.message_bytes + kZmtpLimits.command_bytes +
         kZmtpLimits.frames * (sizeof(std::size_t) + sizeof(std::string_view)));

struct ZmtpEvent {
  zmtp::Event kind = zmtp::Event::none;
  std::vector<std::string> frames;
  std::string data;

  bool operator==(const ZmtpEvent&) const = default;
};

struct ZmtpReading {
  std::vector<ZmtpEvent> events;
  zmtp::Failure failure = zmtp::Failure::none;
  bool is_inside_message = false;

  bool operator==(const ZmtpReading&) const = default;
};

ZmtpEvent copy_zmtp_event(zmtp::Event kind, const zmtp::Decoder& decoder) {
  const zmtp::Frames frames = decoder.frames();
  std::size_t bytes = 0;
  for (const std::string_view frame : frames) bytes += frame.size();
  invariant(bytes <= kZmtpLimits.message_bytes && frames.size() <= kZmtpLimits.frames,
            "a message is within the limits");
  invariant(kind != zmtp::Event::message || !frames.empty(), "a message has a frame");
  invariant(kind != zmtp::Event::ping || decoder.data().size() <= zmtp::kContextBytesMax,
            "the context of a PING fits into a PONG");
  return {kind, {frames.begin(), frames.end()}, std::string(decoder.data())};
}

// Each piece is freed after its use, so AddressSanitizer finds a view that the decoder keeps.
ZmtpReading read_zmtp(std::string_view stream, const std::function<std::size_t()>& next_size) {
  ZmtpReading reading;
  zmtp::Decoder decoder(kZmtpLimits);
  std::size_t heap_bytes = 0;
  while (!stream.empty()) {
    const std::string_view part = stream.substr(0, next_size());
    const std::vector<char> piece(part.begin(), part.end());
    stream.remove_prefix(part.size());
    for (std::string_view bytes(piece.data(), piece.size());;) {
      const std::size_t before = __sanitizer_get_current_allocated_bytes();
      const zmtp::Event kind = decoder.next(bytes);
      heap_bytes += __sanitizer_get_current_allocated_bytes() - before;
      invariant(heap_bytes <= kZmtpHeapBytesMax, "the memory of a decoder is bounded");
      if (kind == zmtp::Event::none) break;
      reading.events.push_back(copy_zmtp_event(kind, decoder));
    }
  }
  reading.failure = decoder.failure();
  reading.is_inside_message = reading.failure == zmtp::Failure::none && decoder.is_inside_message();
  return reading;
}

std::string zmtp_handshake(zmtp::SocketType type) {
  std::string stream;
  zmtp::append_greeting(stream);
  zmtp::append_ready(stream, type);
  return stream;
}

void check_zmtp_encoder(const ZmtpEvent& message) {
  std::string stream = zmtp_handshake(zmtp::SocketType::push);
  const std::vector<std::string_view> frames(message.frames.begin(), message.frames.end());
  zmtp::append_message(stream, frames);
  const ZmtpReading again = read_zmtp(stream, [&] { return stream.size(); });
  invariant(again.events.size() == 2 && again.events[1] == message,
            "a message survives the encoder");
}

bool fuzz_zmtp(std::string_view input) {
  if (input.empty()) return false;
  std::size_t state = static_cast<std::uint8_t>(input.front());
  const std::string_view stream = input.substr(1);
  const auto varying_size = [&state] {
    state = (state * 37 + 11) % 257;
    return 1 + state % (state % 2 == 0 ? 7 : 90);
  };

  const ZmtpReading whole = read_zmtp(stream, [&] { return stream.size(); });
  invariant(read_zmtp(stream, [] { return 1; }) == whole, "single bytes give the same events");
  invariant(read_zmtp(stream, varying_size) == whole, "any pieces give the same events");

  for (const ZmtpEvent& event : whole.events) {
    const bool is_failure = event.kind == zmtp::Event::failed;
    invariant(is_failure || (event.kind == zmtp::Event::ready) == (&event == &whole.events.front()),
              "the handshake comes first, and once");
    invariant(!is_failure || &event == &whole.events.back(), "nothing follows a failure");
    if (event.kind == zmtp::Event::message) check_zmtp_encoder(event);
  }
  return !whole.events.empty() && whole.failure == zmtp::Failure::none;
}

Seeds zmtp_seeds() {
  using Frames = std::vector<std::string_view>;
  const std::string long_frame(260, 'x');

  std::string sender = "a" + zmtp_handshake(zmtp::SocketType::dealer);
  zmtp::append_message(sender, Frames{"one"});
  zmtp::append_message(sender, Frames{"id", "", "request"});
  zmtp::append_frame(sender, "before", true);
  zmtp::append_ping(sender, "context");
  zmtp::append_frame(sender, long_frame, false);

  std::string excessive = "b" + zmtp_handshake(zmtp::SocketType::push);
  zmtp::append_message(excessive, Frames(kZmtpLimits.frames + 1, "many"));
  zmtp::append_message(excessive, Frames(8, long_frame));
  zmtp::append_message(excessive, Frames{""});

  std::string subscriber = "c" + zmtp_handshake(zmtp::SocketType::sub);
  zmtp::append_subscription(subscriber, "new", true);
  zmtp::append_subscription(subscriber, "old", false);
  zmtp::append_pong(subscriber, "12345678");
  subscriber += "\4\12\6CANCELnew";
  return {sender, excessive, subscriber};
}

}  // namespace

Targets zmtp_targets() {
  return {{"zmtp", fuzz_zmtp, zmtp_seeds, 500}};
}

}  // namespace paxledger::fuzz
