// The same bytes go to a real socket of libzmq and to the front's parser. Both must give the same
// messages. A stream ends with a mark, whose arrival is the verdict that all of it was accepted.
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstdlib>
#include <iostream>
#include <map>
#include <zmq.hpp>

#include "base/invariant.hpp"
#include "servers/zeromq/zmtp/decoder.hpp"
#include "zeromq/comparison/differences.hpp"
#include "zeromq/comparison/streams.hpp"

namespace paxledger::zmtp::comparison {
namespace {

// A subscription is a message of one frame, as XPUB shows it.
using Messages = std::vector<std::vector<std::string>>;

constexpr int kStreams = 20'000;

Messages read_with_parser(std::string_view stream, SocketType own_type) {
  Decoder decoder({.message_bytes = kMessageBytesMax});
  Messages messages;
  while (!stream.empty()) {
    const Event event = decoder.next(stream);
    if (event == Event::ready && counterpart_of(decoder.peer().type) != own_type) break;
    if (event == Event::message)
      messages.emplace_back(decoder.frames().begin(), decoder.frames().end());
    if (event == Event::subscribe || event == Event::cancel) {
      const char kind = event == Event::subscribe ? '\1' : '\0';
      messages.push_back({kind + std::string(decoder.data())});
    }
  }
  return messages;
}

// Connects to an abstract address, writes the stream, and returns when libzmq has hung up.
void play(const std::string& name, std::string_view stream) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  name.copy(address.sun_path + 1, name.size());
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  const int descriptor = ::socket(AF_UNIX, SOCK_STREAM, 0);
  invariant(::connect(descriptor, reinterpret_cast<sockaddr*>(&address), size) == 0,
            "libzmq listens");

  // libzmq refuses a message that comes before it has sent its own READY.
  std::array<char, 4096> answer{};
  const std::size_t first = greets_with_version_3(stream) ? kGreetingBytes : 0;
  if (first > 0) {
    ::send(descriptor, stream.data(), first, MSG_NOSIGNAL);
    ::recv(descriptor, answer.data(), kGreetingBytes + 1, MSG_WAITALL);
  }
  ::send(descriptor, stream.data() + first, stream.size() - first, MSG_NOSIGNAL);
  ::shutdown(descriptor, SHUT_WR);
  while (::recv(descriptor, answer.data(), answer.size(), 0) > 0) continue;
  ::close(descriptor);
}

zmq::socket_t open_socket(zmq::context_t& context, SocketType own_type) {
  using enum zmq::socket_type;
  const std::map<SocketType, zmq::socket_type> types = {{SocketType::pull, pull},
                                                        {SocketType::sub, sub},
                                                        {SocketType::pub, xpub},
                                                        {SocketType::router, router}};
  zmq::socket_t socket(context, types.at(own_type));
  socket.set(zmq::sockopt::maxmsgsize, std::int64_t{1} << 20);  // It allocates what is announced.
  if (own_type == SocketType::sub) socket.set(zmq::sockopt::subscribe, "");
  if (own_type == SocketType::pub) socket.set(zmq::sockopt::xpub_manual, true);  // It shows all.
  return socket;
}

Messages read_with_libzmq(std::string_view stream, SocketType own_type) {
  static zmq::context_t context;
  static int count = 0;
  const std::string name = "zmtp-" + std::to_string(::getpid()) + "-" + std::to_string(++count);
  zmq::socket_t socket = open_socket(context, own_type);
  socket.bind("ipc://@" + name);
  play(name, stream);

  Messages messages;
  std::vector<std::string> frames;
  for (zmq::message_t frame; socket.recv(frame, zmq::recv_flags::dontwait);) {
    frames.push_back(frame.to_string());
    if (frame.more()) continue;
    if (own_type == SocketType::router) frames.erase(frames.begin());  // the routing id
    messages.push_back(std::exchange(frames, {}));
  }
  return messages;
}

// XPUB cancels the subscriptions of a peer that has left, which looks like the peer's own CANCEL.
Messages without_last_cancels(Messages messages, SocketType own_type) {
  while (own_type == SocketType::pub && !messages.empty() && messages.back()[0].starts_with('\0'))
    messages.pop_back();
  return messages;
}

struct Readings {
  Messages ours;
  Messages of_libzmq;
};

Readings read_with_both(std::string_view stream, SocketType own_type) {
  return {without_last_cancels(read_with_parser(stream, own_type), own_type),
          without_last_cancels(read_with_libzmq(stream, own_type), own_type)};
}

std::uint32_t seed() {
  const char* const text = std::getenv("PAXLEDGER_ZEROMQ_SEEDS");
  return text == nullptr ? 1 : static_cast<std::uint32_t>(std::stoul(text));
}

TEST(Libzmq, AcceptsWhatTheParserAcceptsButForTheListedDifferences) {
  constexpr std::array kOwnTypes = {SocketType::pull, SocketType::sub, SocketType::pub,
                                    SocketType::router};
  std::mt19937 random(seed());
  std::map<std::string_view, int> counts;
  for (int number = 0; number < kStreams; ++number) {
    const SocketType own_type = kOwnTypes.at(random() % kOwnTypes.size());
    std::string stream = generate_stream(own_type, random);
    for (auto mutations = random() % 3; mutations > 0; --mutations) mutate(stream, random);
    stream += end_mark();

    Readings readings = read_with_both(stream, own_type);
    if (readings.ours == readings.of_libzmq) {
      const bool is_accepted = !readings.ours.empty() && readings.ours.back().back() == "the end";
      ++counts[is_accepted ? "both accept" : "both refuse, or wait for more"];
      continue;
    }
    if (const auto difference = find_difference(stream, own_type)) {
      ++counts[difference->reason];
      if (difference->offset == 0) continue;
      stream = stream.substr(0, difference->offset) + end_mark();
      readings = read_with_both(stream, own_type);
    }
    ASSERT_EQ(readings.ours, readings.of_libzmq)
        << "as " << to_string(own_type) << ", stream " << number << ": "
        << testing::PrintToString(stream);
  }

  for (const auto& [what, count] : counts) std::cout << count << '\t' << what << '\n';
  EXPECT_GT(counts["both accept"], kStreams / 4);
  EXPECT_GT(counts["both refuse, or wait for more"], kStreams / 10);
  for (const std::string_view reason : kReasons) EXPECT_GT(counts[reason], 0) << reason;
}

}  // namespace
}  // namespace paxledger::zmtp::comparison
