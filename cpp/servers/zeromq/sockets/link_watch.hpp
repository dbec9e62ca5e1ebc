// Decides when the front gives up a connection whose peer's machine is silent.
//
// A program that is slow or paused is never silent, because its kernel answers TCP's probes.
//  1. A reader that has a name or jobs is given up, because others wait for those.
//  2. All other connections stay, so that an outage costs them no message. Only a bound on their
//     number, the kernel, or an end that the front has begun gives one up.
#pragma once

#include <cstdint>
#include <optional>

#include "network/config/zeromq_settings.hpp"
#include "servers/zeromq/sockets/lost_links.hpp"
#include "servers/zeromq/zmtp/protocol.hpp"

namespace paxledger::zeromq {

class LinkWatch {
 public:
  LinkWatch(LostLinks& lost_links, const config::ZeromqEntry& entry);

  // Call it after the handshake.
  void begin(const os::Descriptor& socket, zmtp::SocketType type);
  // `is_ending` tells that the front only waits for the peer to hang up.
  [[nodiscard]] bool must_give_up(const os::Descriptor& socket, bool is_ending, Instant now);
  // Takes the errno of a failed read or write.
  void note_error(int number);
  // Returns whether the kernel has given the connection up, so that the peer has not heard of it.
  [[nodiscard]] bool has_timed_out() const { return has_timed_out_; }
  void give_up(os::Descriptor socket);

 private:
  [[nodiscard]] bool keeps_others_waiting(zmtp::SocketType type) const;

  // Null if the front connects. It then makes the next connection itself.
  LostLinks* lost_links_ = nullptr;
  bool has_subscriber_ = false;
  bool serves_workers_ = false;

  std::optional<LinkEnds> ends_;  // set for TCP, after the handshake
  bool is_exclusive_ = false;     // Rule 1 applies.
  bool has_timed_out_ = false;
  std::optional<std::uint64_t> ticket_;  // set while it is silent
  Instant look_at_;
};

}  // namespace paxledger::zeromq
