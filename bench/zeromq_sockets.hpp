// What the ZeroMQ loads share: sockets, probes, and a stream of numbered messages.
//
// Senders connect to the address --in, and readers to --out. Their queues have the default sizes,
// unless --queue gives that of a reader, and --buffer the bytes that its kernel takes. With
// --server-key, --public-key and --secret-key, each in Z85, they use CURVE.
#pragma once

#include <functional>
#include <thread>
#include <zmq.hpp>

#include "native_load.hpp"

namespace paxledger::bench {

using zmq::socket_type;

constexpr std::uint64_t kProbe = 0;  // the number of the messages that precede a load
constexpr std::chrono::milliseconds kProbeInterval(50);

// `side` is the option that has the address: "in" or "out".
inline zmq::socket_t connected(zmq::context_t& context, socket_type type, const Options& options,
                               const std::string& side) {
  const auto patience_ms = static_cast<int>(std::chrono::milliseconds(kPatience).count());
  zmq::socket_t socket(context, type);
  socket.set(zmq::sockopt::linger, 0);
  socket.set(zmq::sockopt::rcvtimeo, patience_ms);
  socket.set(zmq::sockopt::sndtimeo, patience_ms);
  if (options.has("queue"))
    socket.set(zmq::sockopt::rcvhwm, static_cast<int>(options.number("queue")));
  if (options.has("buffer"))
    socket.set(zmq::sockopt::rcvbuf, static_cast<int>(options.number("buffer")));
  if (options.has("server-key")) {
    socket.set(zmq::sockopt::curve_serverkey, options.text("server-key"));
    socket.set(zmq::sockopt::curve_publickey, options.text("public-key"));
    socket.set(zmq::sockopt::curve_secretkey, options.text("secret-key"));
  }
  socket.connect(options.text(side));
  return socket;
}

inline void send(zmq::socket_t& socket, std::string_view message) {
  if (!socket.send(zmq::buffer(message))) fail("nobody takes the next message");
}

inline zmq::message_t receive(zmq::socket_t& socket) {
  zmq::message_t message;
  if (!socket.recv(message)) fail("no message has come in time");
  return message;
}

// Sends probes until each reader has got one, which shows that it is connected.
inline void probe(zmq::socket_t& sender, const std::function<bool()>& all_have_one) {
  const auto deadline = Clock::now() + kPatience;
  while (!all_have_one()) {
    if (Clock::now() > deadline) fail("a reader gets no messages");
    send(sender, numbered(kProbe));
    std::this_thread::sleep_for(kProbeInterval);
  }
}

// Sends the messages 1 to `count`. A rate of 0 means no limit.
inline void send_stream(zmq::socket_t& sender, std::uint64_t count, std::uint64_t per_second) {
  const auto began = Clock::now();
  for (std::uint64_t number = 1; number <= count; ++number) {
    if (per_second != 0) {
      const Seconds due(static_cast<double>(number) / static_cast<double>(per_second));
      std::this_thread::sleep_until(began + due);
    }
    send(sender, numbered(number));
  }
}

}  // namespace paxledger::bench
