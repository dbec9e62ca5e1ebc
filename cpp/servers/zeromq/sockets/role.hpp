// What the front does for one connection, once it knows the socket type of the peer.
#pragma once

#include "base/time.hpp"
#include "servers/zeromq/report/report.hpp"
#include "servers/zeromq/zmtp/decoder.hpp"

namespace paxledger::zeromq {

// Its Connection owns it, and destroys it soon after the connection has closed.
class Role {
 public:
  Role() = default;
  Role(const Role&) = delete;
  Role& operator=(const Role&) = delete;
  virtual ~Role() = default;

  // Gets every event after the handshake, except a PING and a failure.
  virtual void on_event(zmtp::Event event, const zmtp::Decoder& decoder) = 0;
  // Called after Connection::wake() or a write, if no output waits.
  virtual void on_output_empty() {}
  // Called about ten times a second.
  virtual void tick(Instant /*now*/) {}
  // The front stops. The role finishes what it has begun, and then calls Connection::shut().
  virtual void drain() = 0;

  // While this is false, the connection does not read.
  [[nodiscard]] virtual bool accepts_input() const { return true; }
  // Returns the memory whose size the program controls. The front limits the sum.
  [[nodiscard]] virtual std::size_t held_bytes() const { return 0; }
  virtual void add_to(EntryReport& /*report*/) const {}
};

}  // namespace paxledger::zeromq
