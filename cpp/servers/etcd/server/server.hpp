// Serves etcd's API, on each of its ports as gRPC, and JSON over HTTP/1.1 or HTTP/2.
//
// Everything runs on one Loop. An accepted socket becomes a Connection of the ConnectionPool. Its
// bytes pass through a Channel (TLS) and a Protocol (HTTP) to one Exchange for each request, which
// calls the Service (call.hpp). An Account counts what each connection uses of the limits.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "base/result.hpp"
#include "servers/etcd/server/call.hpp"
#include "servers/etcd/server/loop.hpp"
#include "servers/etcd/server/options.hpp"

namespace paxledger::etcd {

// Must be destroyed before its loop and its service, and not during a turn. That closes all calls.
class Server {
 public:
  // Makes the process ignore SIGPIPE, and raises its limit of descriptors.
  // Errors: configuration if the TLS files cannot be used, or if
  // clients beyond loopback need no certificate, unless that is allowed; io if an address cannot be
  // bound.
  [[nodiscard]] static Result<std::unique_ptr<Server>> listen(Loop& loop, Service& service,
                                                              ServerOptions options);
  // Returns the errors of listen() that can be found without binding an address.
  [[nodiscard]] static Result<void> check(const ServerOptions& options);
  virtual ~Server() = default;

  // Returns the port of the first listener.
  [[nodiscard]] virtual std::uint16_t port() const = 0;

  // Stops accepting, ends lasting calls with Unavailable, and lets other calls
  // finish. Calls `done` when all connections are closed, which is enforced after `time_max`.
  virtual void drain(Duration time_max, std::function<void()> done) = 0;
};

}  // namespace paxledger::etcd
