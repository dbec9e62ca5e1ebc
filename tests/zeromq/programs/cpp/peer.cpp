// A program on libzmq: peer TYPE ADDRESS [PREFIX]. tests/zeromq/README.md describes its lines.
#include <chrono>
#include <iostream>
#include <map>
#include <string>
#include <string_view>
#include <vector>
#include <zmq.hpp>

namespace {

using Frames = std::vector<std::string>;
constexpr int kReplyTimeoutMs = 5000;

template <typename Unit>
auto now() {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<Unit>(since_1970).count();
}

void report(char event, const Frames& frames) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const std::string& frame : frames) {
    if (&frame != &frames.front()) text += ',';
    for (const unsigned char byte : frame) text += {kDigits[byte / 16], kDigits[byte % 16]};
  }
  std::cout << now<std::chrono::milliseconds>() << ' ' << event << ' ' << text << '\n'
            << std::flush;
}

Frames frames_of(const std::string& line) {
  Frames frames(1);
  for (std::size_t at = 0; at < line.size();) {
    if (line[at] == ',') {
      frames.emplace_back();
      at += 1;
    } else {
      frames.back() += static_cast<char>(std::stoi(line.substr(at, 2), nullptr, 16));
      at += 2;
    }
  }
  return frames;
}

void send(zmq::socket_t& socket, const Frames& frames) {
  report('>', frames);
  for (const std::string& frame : frames) {
    const bool is_last = &frame == &frames.back();
    socket.send(zmq::buffer(frame), is_last ? zmq::send_flags::none : zmq::send_flags::sndmore);
  }
}

// Returns no frames after a timeout.
Frames receive(zmq::socket_t& socket) {
  Frames frames;
  zmq::message_t frame;
  while (socket.recv(frame)) {
    frames.push_back(frame.to_string());
    if (!frame.more()) break;
  }
  report(frames.empty() ? '!' : '<', frames);
  return frames;
}

zmq::socket_t open_socket(zmq::context_t& context, const std::string& kind,
                          const std::string& address) {
  using enum zmq::socket_type;
  const std::map<std::string, zmq::socket_type> types = {
      {"pub", pub}, {"sub", sub}, {"push", push}, {"pull", pull}, {"req", req}, {"rep", rep}};
  zmq::socket_t socket(context, types.at(kind));
  if (kind == "req") {
    socket.set(zmq::sockopt::rcvtimeo, kReplyTimeoutMs);
    socket.set(zmq::sockopt::linger, 0);
  }
  socket.connect(address);
  return socket;
}

}  // namespace

int main(int count, char** arguments) {
  if (count < 3) {
    std::cerr << "usage: peer TYPE ADDRESS [PREFIX]\n";
    return 2;
  }
  const std::string kind = arguments[1];
  const std::string address = arguments[2];
  zmq::context_t context;
  zmq::socket_t socket = open_socket(context, kind, address);
  if (kind == "sub") socket.set(zmq::sockopt::subscribe, count > 3 ? arguments[3] : "");

  while (kind == "sub" || kind == "pull") receive(socket);
  while (kind == "rep") {
    Frames frames = receive(socket);
    frames.insert(frames.begin(), std::to_string(now<std::chrono::nanoseconds>()));
    send(socket, frames);
  }
  for (std::string line; std::getline(std::cin, line);) {
    send(socket, frames_of(line));
    if (kind == "req" && receive(socket).empty()) socket = open_socket(context, kind, address);
  }
  return 0;
}
