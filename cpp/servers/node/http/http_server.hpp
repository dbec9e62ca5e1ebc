// /livez, /readyz, /status and /metrics (docs/reference/http.md).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "network/config/configuration.hpp"
#include "network/net/sockets/local_guard.hpp"
#include "servers/node/http/report.hpp"

namespace paxledger::node {

// GNU libmicrohttpd serves all connections in one thread of its own.
//
// Invariants:
//  1. About kConnectionsMax connections are open, or an eighth of the process's descriptors if that
//     is less. A further connection closes the oldest one.
//  2. A connection carries one request without a body, and is closed after kTimeout of silence.
//  3. Concurrent requests share one report, so a slow event loop delays them only once.
class HttpServer {
 public:
  static constexpr unsigned kConnectionsMax = 256;
  static constexpr std::chrono::seconds kTimeout{2};

  // The server's thread calls this. If the event loop does not answer, it must return nothing, well
  // within kTimeout.
  using Ask = std::function<std::optional<Report>()>;

  explicit HttpServer(Ask ask);
  ~HttpServer();  // closes
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  // If `token` is not empty, /status and /metrics need the header `Authorization: Bearer TOKEN`.
  // Otherwise `guard` protects them, and their header Host is checked.
  // Errors: io; the message names the address.
  Result<void> open(const net::Address& address, const std::string& token = {},
                    std::shared_ptr<net::LocalGuard> guard = nullptr);
  // Waits for a running Ask, but not for connections.
  void close();

  // Counts the requests so far, by path. Any thread may call it.
  [[nodiscard]] std::map<std::string, std::uint64_t> requests() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace paxledger::node
