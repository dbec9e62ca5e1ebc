// Serves the page, its events and its commands over HTTP (docs/spec/console.md).
#pragma once

#include <memory>
#include <string>

#include "base/result.hpp"
#include "network/config/configuration.hpp"
#include "network/net/sockets/local_guard.hpp"
#include "tools/console/source.hpp"

namespace paxledger::console {

// GNU libmicrohttpd serves each connection in a thread of its own, so a command may take its time.
//
// Invariants:
//  1. A request that another website makes is refused: one whose `Origin` is not the host that it
//     asks, or, unless the server is published, one that asks for a host other than this address or
//     localhost.
//  2. At most kConnectionsMax connections are open.
//  3. A body is at most kBodyBytesMax long.
//  4. Without the token, only a user whom the guard admits gets more than the script and the style.
class WebServer {
 public:
  static constexpr unsigned kConnectionsMax = 500;
  static constexpr std::size_t kBodyBytesMax = std::size_t{4} << 20;

  // At port 0 the system chooses one. `rights` is the most that a request can get:
  //  - all:   every request gets it.
  //  - undo:  a request gets it with the token of url(), and can only watch without a token.
  // In both cases, the source may refuse a command that lacks the token.
  // Errors: io, if it cannot listen there.
  static Result<std::unique_ptr<WebServer>> open(Source& source, const config::Address& address,
                                                 Rights rights,
                                                 std::shared_ptr<net::LocalGuard> guard);
  // For an address that others reach: every request needs the token, and may name any host.
  static Result<std::unique_ptr<WebServer>> publish(Source& source, const config::Address& address,
                                                    Rights rights, std::string token);
  // Closes the source, and waits for all connections.
  ~WebServer();
  WebServer(const WebServer&) = delete;
  WebServer& operator=(const WebServer&) = delete;

  // The address for a browser, with the token if the rights depend on it.
  [[nodiscard]] std::string url() const;
  [[nodiscard]] std::string url_with_token() const;
  [[nodiscard]] std::string url_without_token() const;

 private:
  class Impl;
  explicit WebServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace paxledger::console
