// A TCP connection between a simulated program and a node.
#pragma once

#include <deque>
#include <functional>
#include <optional>

#include "sim/programs/environment.hpp"

namespace paxledger::sim {

// One direction of a connection.
//
// Invariant: packets arrive in order and at most once. Only the last ones before the end get lost.
class Pipe {
 public:
  struct Receiver {
    std::function<bool()> is_paused;
    std::function<void(const SharedBytes&)> receive;
    std::function<void()> closed;
  };

  // While the faults last, nothing arrives before `stalled_until`, which may change at any time.
  Pipe(Environment& environment, const Instant& stalled_until)
      : environment_(environment), stalled_until_(stalled_until) {}

  void connect(Receiver receiver) { receiver_ = std::move(receiver); }
  // Does nothing once the pipe is closed.
  void send(SharedBytes packet) { add(std::move(packet), {}); }
  // The receiver gets the packets that are on their way, and then sees the end.
  void close() { add(std::nullopt, {}); }
  // The packets that are on their way get lost, and the receiver sees the end after `delay`.
  void reset(Duration delay);

 private:
  struct Arrival {
    Instant at;
    std::optional<SharedBytes> packet;  // The end has none.
  };

  void add(std::optional<SharedBytes> packet, Duration delay);
  void deliver();

  Environment& environment_;
  const Instant& stalled_until_;
  Receiver receiver_;
  std::deque<Arrival> arrivals_;
  bool is_delivering_ = false;  // A call of deliver() is due or running.
  bool is_closed_ = false;
};

struct Connection {
  Pipe requests;
  Pipe replies;
};

}  // namespace paxledger::sim
