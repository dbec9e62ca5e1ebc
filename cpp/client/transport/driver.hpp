// A driver connects the Dispatcher of a client to a network, and calls it as time passes.
//
// There are two. SocketDriver (socket_driver.hpp) has sockets. The simulator has one that runs in
// virtual time. Neither decides anything about a request: that is the job of the Dispatcher.
#pragma once

#include <cstddef>
#include <vector>

#include "client/transport/request.hpp"

namespace paxledger::client {

// Invariant: a request that submit() accepted ends through its `done`, also if the driver is closed
// first. It never ends within the call of submit().
class Driver {
 public:
  virtual ~Driver() = default;

  // Moves the request to the dispatcher. After begin_close(), leaves it alone and returns false.
  [[nodiscard]] virtual bool submit(Request& request) = 0;

  // Client has the descriptions of these functions. `revoked` are the leases to revoke on the way
  // out.
  virtual void begin_close(bool abandon_session, const std::vector<LeaseId>& revoked) = 0;
  [[nodiscard]] virtual bool wait_closed(Clock::time_point until) = 0;
  virtual void close() = 0;
  virtual void prefer(std::size_t endpoint) = 0;
  virtual void set_gathering(bool is_on) = 0;
  [[nodiscard]] virtual const Counters& counters() = 0;
};

}  // namespace paxledger::client
