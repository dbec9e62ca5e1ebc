// Serves the page, its events and its commands over HTTP (docs/reference/console.md).
#pragma once

#include <memory>
#include <string>

#include "base/result.hpp"
#include "config/configuration.hpp"
#include "console/source.hpp"

namespace paxledger::console {

// GNU libmicrohttpd serves each connection in a thread of its own, so a command may take its time.
//
// Invariants:
//  1. A request that another website makes is refused: one whose `Origin` is not the host that it
//     asks, or, without a token, one that asks for a host other than this address or localhost.
//  2. At most kConnectionsMax connections are open.
//  3. A body is at most kBodyBytesMax long.
class WebServer {
 public:
  static constexpr unsigned kConnectionsMax = 500;
  static constexpr std::size_t kBodyBytesMax = std::size_t{4} << 20;

  // At port 0 the system chooses one. For an audience, the page can only watch, every request needs
  // the token of url(), and the host in a request may be any name of this machine. Errors: io, if
  // it cannot listen there.
  static Result<std::unique_ptr<WebServer>> open(Source& source, const config::Address& address,
                                                 bool for_audience);
  // Closes the source, and waits for all connections.
  ~WebServer();
  WebServer(const WebServer&) = delete;
  WebServer& operator=(const WebServer&) = delete;

  // The address for a browser, with the token.
  [[nodiscard]] std::string url() const;

 private:
  class Impl;
  explicit WebServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace paxledger::console
