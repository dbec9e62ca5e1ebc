#include "zeromq/comparison/streams.hpp"

#include <algorithm>
#include <vector>

namespace paxledger::zmtp::comparison {
namespace {

using namespace std::string_literals;

std::size_t below(std::size_t bound, std::mt19937& random) {
  return random() % bound;
}

template <typename Value>
Value one_of(const std::vector<Value>& values, std::mt19937& random) {
  return values[below(values.size(), random)];
}

std::string in_bytes(std::uint64_t number, std::size_t count) {
  std::string bytes(count, '\0');
  for (; count > 0; number >>= 8) bytes[--count] = static_cast<char>(number);
  return bytes;
}

// The bytes 0 and 1 are frequent, because they begin a subscription.
std::string draw_bytes(std::mt19937& random) {
  std::string bytes(one_of<std::size_t>({0, 0, 1, 1, 2, 3, 5, 8, 17, 20, 255, 256}, random), '\0');
  for (char& byte : bytes) byte = static_cast<char>(below(below(2, random) ? 3 : 256, random));
  return bytes;
}

// A short body may be in a long frame too.
std::string draw_frame(std::uint8_t flags, const std::string& body, std::mt19937& random) {
  const bool is_long = body.size() > 255 || below(8, random) == 0;
  return in_bytes(is_long ? flags | kLongFlag : flags, 1) + in_bytes(body.size(), is_long ? 8 : 1) +
         body;
}

std::string draw_command(const std::string& name, const std::string& data, std::mt19937& random) {
  return draw_frame(kCommandFlag, in_bytes(name.size(), 1) + name + data, random);
}

std::string draw_greeting(std::mt19937& random) {
  std::string greeting = "\xFF" + in_bytes(below(2, random), 8) + "\x7F";
  greeting += one_of<std::string>({"\3\0"s, "\3\1", "\3\1", "\3\2", "\4\0"s}, random);
  greeting += below(30, random) > 0 ? "NULL" : one_of<std::string>({"PLAIN", "CURVE"}, random);
  greeting.resize(kGreetingBytes, '\0');
  return greeting;
}

std::string draw_type(SocketType own_type, std::mt19937& random) {
  // The front refuses ROUTER after the handshake, which is no business of the parser.
  if (below(15, random) == 0)
    return one_of<std::string>({"PUB", "SUB", "PUSH", "PULL", "REP", "PAIR", "push", ""}, random);
  if (own_type == SocketType::sub) return one_of<std::string>({"PUB", "XPUB"}, random);
  if (own_type == SocketType::pub) return one_of<std::string>({"SUB", "XSUB"}, random);
  if (own_type == SocketType::router) return one_of<std::string>({"REQ", "DEALER"}, random);
  return "PUSH";
}

std::string draw_ready(SocketType own_type, std::mt19937& random) {
  const auto property = [](const std::string& name, const std::string& value) {
    return in_bytes(name.size(), 1) + name + in_bytes(value.size(), 4) + value;
  };
  std::vector<std::string> properties = {property("Socket-Type", draw_type(own_type, random))};
  if (below(2, random) == 0) properties.push_back(property("Identity", ""));
  if (below(4, random) == 0) properties.push_back(property("X-Note", draw_bytes(random)));
  std::ranges::shuffle(properties, random);
  std::string data;
  for (const std::string& each : properties) data += each;
  return draw_command("READY", data, random);
}

std::string draw_any_command(bool may_subscribe, std::mt19937& random) {
  if (may_subscribe || below(20, random) == 0) {
    const auto name = one_of<std::string>({"SUBSCRIBE", "SUBSCRIBE", "CANCEL"}, random);
    return draw_command(name, draw_bytes(random), random);
  }
  if (below(20, random) == 0) return draw_command("ERROR", "\4oops", random);
  const auto name = one_of<std::string>({"PING", "PING", "PONG", "READY", "FUTURE", ""}, random);
  return draw_command(name, "\0\0"s + draw_bytes(random).substr(0, 20), random);
}

}  // namespace

std::string generate_stream(SocketType own_type, std::mt19937& random) {
  const bool is_subscriber = own_type == SocketType::pub;
  std::string stream = draw_greeting(random);
  stream += draw_ready(own_type, random);
  for (std::size_t messages = below(6, random); messages > 0; --messages) {
    const bool is_single = is_subscriber && below(20, random) > 0;
    for (std::size_t frames = is_single ? 1 : 1 + below(5, random); frames > 0; --frames) {
      if (below(5, random) == 0)
        stream += draw_any_command(is_subscriber && below(3, random) > 0, random);
      stream += draw_frame(frames > 1 ? kMoreFlag : 0, draw_bytes(random), random);
    }
  }
  return stream;
}

void mutate(std::string& stream, std::mt19937& random) {
  // The end of the greeting is filler, so it is spared most of the time.
  const std::size_t start = below(8, random) > 0 ? std::min(kGreetingBytes, stream.size()) : 0;
  if (start == stream.size()) return;
  const std::size_t end = start == 0 ? std::min(kGreetingBytes, stream.size()) : stream.size();
  const std::size_t at = start + below(end - start, random);
  const auto byte = one_of<char>({0, 1, 2, 3, 4, 5, 6, 7, '\x7F', '\x80', '\xFF'}, random);
  const std::size_t count = 1 + below(12, random);
  switch (below(5, random)) {
    case 0:
      stream[at] = static_cast<char>(stream[at] ^ (1 << below(8, random)));
      break;
    case 1:
      stream[at] = byte;
      break;
    case 2:
      stream.insert(at, 1, byte);
      break;
    case 3:
      stream.erase(at, count);
      break;
    default:
      stream.insert(at, stream.substr(at, count));
  }
}

std::string end_mark() {
  return "\0\7the end"s;
}

}  // namespace paxledger::zmtp::comparison
