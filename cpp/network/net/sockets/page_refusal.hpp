// Protects /status and /metrics of a node or a ZeroMQ front that has no token.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "network/net/addresses/foreign_host.hpp"
#include "network/net/sockets/local_guard.hpp"

namespace paxledger::net {

// Returns the body of a reply with status 403, or nothing if the request may have the page. The
// connection carries only this request. `host` is its header Host, or null.
[[nodiscard]] inline std::optional<std::string> page_refusal(LocalGuard& guard, int connection,
                                                             const char* host) {
  if (const auto refused = guard.refusal(connection)) return *refused + "\n";
  if (host == nullptr || !is_foreign_host(host)) return std::nullopt;
  return "the host name " + printable(host) +
         " is refused; use localhost or an IP address, or give this server a token\n";
}

}  // namespace paxledger::net
