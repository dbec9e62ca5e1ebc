// Decides when the peer of one connection gets a PONG, and when its silence ends the connection.
//
// A peer with heartbeats hangs up if it hears nothing after a PING, and drops what it has half
// written. So it needs PONGs also while the front does not read it, and cannot see its PINGs. But a
// byte that reaches a closed TCP socket resets it, and its kernel drops all that it still had to
// send. So these are the rules:
//  1. A peer that is known to have closed its socket gets no PONG. The kernel tells that only of a
//     peer on this machine.
//  2. In a pause, a peer gets PONGs if it has sent a PING, or if one is among the unread bytes.
//  3. So does each peer on this machine that may have written a PING behind those bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "servers/zeromq/sockets/session.hpp"

namespace paxledger::zeromq {

class Heartbeats {
 public:
  void on_ping(std::string_view context, Duration time_to_live);
  // Call it at each tick while the front does not read the socket, and no output waits.
  void keep_alive(int socket, const Session& session, Instant now);
  // The front reads again, after a pause of that length.
  void on_resume(Duration pause, Instant now);

  [[nodiscard]] bool owes_pongs() const { return !pongs_.empty(); }
  // Returns the PONGs that may be sent now. `read_at` is the time of the last input.
  [[nodiscard]] std::string take_pongs(int socket, Instant read_at, Instant now);

  [[nodiscard]] bool has_pinged() const { return has_pinged_; }
  // Returns whether the peer has asked to be given up after a silence of this length.
  [[nodiscard]] bool has_expired(Duration silence) const {
    return time_to_live_ > Duration::zero() && silence > time_to_live_;
  }

 private:
  [[nodiscard]] bool may_wait_for_pong(int socket, const Session& session, Instant now);
  [[nodiscard]] bool has_written_more(std::uint64_t written_bytes, Instant now);

  std::string pongs_;  // not yet in the output
  Instant ponged_at_;
  Instant hold_pongs_until_;
  Duration time_to_live_{};  // of the last PING; zero for none
  bool has_pinged_ = false;
  bool has_unread_ping_ = false;

  // Positions in the peer's stream.
  std::uint64_t searched_bytes_ = 0;  // received, at the last search for a PING
  std::uint64_t written_bytes_ = 0;   // at the last tick
  std::uint64_t answered_bytes_ = 0;  // written, at the last PONG by rule 3
  Instant unanswered_since_ = Instant::never();
};

}  // namespace paxledger::zeromq
