// Serves /livez, /readyz, /status and /metrics of a node or a ZeroMQ front
// (docs/reference/http.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/os/descriptor.hpp"
#include "base/result.hpp"
#include "network/net/addresses/address.hpp"
#include "network/net/sockets/local_guard.hpp"

namespace paxledger::net {

enum class StatusPage : std::uint8_t { livez, readyz, status, metrics };

// Who may read /status and /metrics. Without a token and a guard, everybody may. /livez and /readyz
// are always open, because a supervisor and a load balancer have no token.
struct StatusAccess {
  // If it is not empty, a request needs the header `Authorization: Bearer TOKEN`.
  std::string token;
  // Without a token, the guard must admit the caller, and the header Host must not be foreign.
  std::shared_ptr<LocalGuard> guard;
};

// GNU libmicrohttpd serves all connections in one thread of its own.
//
// Invariants:
//  1. About kConnectionsMax connections are open, or an eighth of the process's descriptors if that
//     is less. A further connection closes the oldest one, so slow callers cannot block a probe.
//  2. A connection carries one request without a body, and is closed after kTimeout of silence.
class StatusServer {
 public:
  static constexpr unsigned kConnectionsMax = 256;
  static constexpr std::chrono::seconds kTimeout{2};

  // Returns the body of a page. An error becomes a reply with status 503 and its message. The
  // server's thread calls this, and it must return well within kTimeout.
  using Render = std::function<Result<std::string>(StatusPage page)>;

  explicit StatusServer(Render render);
  ~StatusServer();  // closes
  StatusServer(const StatusServer&) = delete;
  StatusServer& operator=(const StatusServer&) = delete;

  // Listens at an IP address. Errors: io; the message names the address.
  [[nodiscard]] Result<void> open(const Address& address, StatusAccess access = {});
  // Serves a TCP or Unix socket that listens already. Errors: io.
  [[nodiscard]] Result<void> open(os::Descriptor listener, StatusAccess access = {});
  // Waits for a running Render, but not for connections. Each open() begins with this.
  void close();

  // Counts the requests so far, by path. Any thread may call it.
  [[nodiscard]] std::map<std::string, std::uint64_t> requests() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace paxledger::net
