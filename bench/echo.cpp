// An echo over ZeroMQ, without consensus or disk: what the transport alone can carry.
//
//   paxledger_echo serve PORT
//   paxledger_echo load PORT --connections=N --outstanding=N --value-bytes=N --duration=Nms
//
// Both use loopback. The load has one context and one thread. Each connection keeps one packet
// under way, which stands for its share of the outstanding requests. It reports every second as
// `paxledger bench` does, and ignores that command's other options.
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <stdexcept>
#include <string>
#include <vector>
#include <zmq.hpp>

namespace {

using Clock = std::chrono::steady_clock;
using Arguments = std::vector<std::string>;

constexpr std::size_t kKeyAndHeaderBytes = 44;
constexpr int kTimeoutMs = 30'000;
constexpr int kBacklog = 1024;

std::size_t positive_option(const Arguments& arguments, const std::string& name) {
  const std::string prefix = name + "=";
  for (const std::string& argument : arguments) {
    if (!argument.starts_with(prefix)) continue;
    const int value = std::stoi(argument.substr(prefix.size()));
    if (value > 0) return static_cast<std::size_t>(value);
  }
  throw std::invalid_argument(name + " needs a positive number");
}

void serve(const std::string& address) {
  zmq::context_t context;
  zmq::socket_t listener(context, zmq::socket_type::router);
  listener.set(zmq::sockopt::backlog, kBacklog);
  listener.bind(address);
  zmq::message_t sender;
  zmq::message_t packet;
  while (listener.recv(sender) && listener.recv(packet)) {
    listener.send(sender, zmq::send_flags::sndmore);
    listener.send(packet, zmq::send_flags::none);
  }
}

void load(const std::string& address, const Arguments& arguments) {
  const std::size_t count = positive_option(arguments, "--connections");
  const std::size_t requests_per_packet = positive_option(arguments, "--outstanding") / count;
  const std::size_t request_bytes =
      positive_option(arguments, "--value-bytes") + kKeyAndHeaderBytes;
  const std::chrono::milliseconds duration(positive_option(arguments, "--duration"));
  const std::string packet(requests_per_packet * request_bytes, 'v');

  zmq::context_t context;
  std::vector<zmq::socket_t> connections(count);
  for (zmq::socket_t& connection : connections) {
    connection = zmq::socket_t(context, zmq::socket_type::dealer);
    connection.set(zmq::sockopt::linger, 0);
    connection.set(zmq::sockopt::rcvtimeo, kTimeoutMs);
    connection.connect(address);
    connection.send(zmq::buffer(packet));
  }

  const auto began = Clock::now();
  for (std::chrono::seconds elapsed(1); elapsed <= duration; ++elapsed) {
    std::size_t done = 0;
    while (Clock::now() < began + elapsed) {
      // Answers arrive in about the order of their requests, so reading in turn needs no poll.
      for (zmq::socket_t& connection : connections) {
        zmq::message_t answer;
        if (!connection.recv(answer)) throw std::runtime_error("no answer from " + address);
        connection.send(zmq::buffer(packet));
        done += requests_per_packet;
      }
    }
    std::fprintf(stderr, "%6.1f s  %8zu done\n", static_cast<double>(elapsed.count()), done);
  }
}

}  // namespace

int main(int count, char** values) {
  const Arguments arguments(values + 1, values + count);
  try {
    if (arguments.size() < 2 || (arguments[0] != "serve" && arguments[0] != "load")) {
      throw std::invalid_argument("expected `serve PORT` or `load PORT OPTION…`");
    }
    const std::string address = "tcp://127.0.0.1:" + arguments[1];
    if (arguments[0] == "serve") {
      serve(address);
    } else {
      load(address, arguments);
    }
  } catch (const std::exception& error) {
    std::fprintf(stderr, "paxledger_echo: %s\n", error.what());
    return 1;
  }
  return 0;
}
