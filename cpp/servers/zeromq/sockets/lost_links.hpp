// Tells the programs whose connections the front has given up that they must connect again.
//
// An idle ZeroMQ socket sends nothing, so it never notices that the other end is gone. It needs a
// reset, and one that is sent during an outage is lost. So the front keeps the socket, and resets
// it once the peer answers TCP's probes again.
//
// The kernel ends some silent connections by itself, and descriptors are limited. Without the
// socket, the front *knocks*: it sends a SYN with the addresses of the old connection, which makes
// both ends reset it (RFC 9293, 3.5.1). That is only the second choice, since firewalls may drop
// it.
//
// Invariant: it keeps at most kLinksMax links, and descriptors_max() sockets besides its knocks.
#pragma once

#include <cstdint>
#include <deque>

#include "base/os/descriptor.hpp"
#include "network/net/addresses/address.hpp"
#include "network/net/polling/loop.hpp"

namespace paxledger::zeromq {

struct LinkEnds {
  net::SocketAddress own;
  net::SocketAddress peer;
};

class LostLinks {
 public:
  static constexpr std::size_t kLinksMax = 16'384;  // Beyond it, the oldest is forgotten.

  explicit LostLinks(net::Loop& loop) : loop_(loop) {}
  LostLinks(const LostLinks&) = delete;
  LostLinks& operator=(const LostLinks&) = delete;

  void add(os::Descriptor socket, const LinkEnds& ends);

  // A silent connection that keeps its role draws a ticket. It must be given up once its ticket has
  // expired, which it does when descriptors_max() later ones were drawn.
  [[nodiscard]] std::uint64_t draw_ticket() { return ++last_ticket_; }
  [[nodiscard]] bool has_expired(std::uint64_t ticket) const {
    return last_ticket_ - ticket >= descriptors_max();
  }

 private:
  struct Link {
    LinkEnds ends;
    Instant lost_at;
    os::Descriptor kept;   // the socket of the connection
    os::Descriptor knock;  // open for one tick
    Instant knock_at;
    Instant forget_at = Instant::never();
  };

  [[nodiscard]] static std::size_t descriptors_max();
  void tick();
  void check_kept(Link& link);
  void check_knock(Link& link);
  void knock_in_turn();

  net::Loop& loop_;
  std::deque<Link> links_;  // the oldest first
  std::size_t kept_count_ = 0;
  std::uint64_t last_ticket_ = 0;
  net::Timer timer_;
};

}  // namespace paxledger::zeromq
