// HOST:PORT, wherever somebody types it.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace paxledger::net {

// The host is a name, an IPv4 address, or an IPv6 address without brackets. Parsing gives each host
// one spelling.
struct Address {
  std::string host;
  std::uint16_t port = 0;

  auto operator<=>(const Address&) const = default;

  [[nodiscard]] std::string text() const;                                // "[::1]:7101"
  [[nodiscard]] std::string tcp() const { return "tcp://" + text(); }    // for ZeroMQ
  [[nodiscard]] std::string http() const { return "http://" + text(); }  // for browsers

  [[nodiscard]] bool is_ipv6() const { return host.find(':') != std::string::npos; }
  [[nodiscard]] bool is_name() const;
  // Both are false for a name.
  [[nodiscard]] bool is_loopback() const;
  [[nodiscard]] bool is_wildcard() const { return host == "0.0.0.0" || host == "::"; }
};

// "db1.example.org", "10.0.0.1", "fd00::1" or "[fd00::1]". Looks nothing up. Refuses numbers that
// the system would read in another way than people do, such as 10.0.0.010 and 10.1. Errors:
// configuration, with the reason alone, such as "it names no host".
[[nodiscard]] Result<std::string> parse_host(std::string_view text);

// "HOST:PORT" without a scheme; an IPv6 address is in brackets. With `default_port`, the port may
// be left out. Errors: as parse_host().
[[nodiscard]] Result<Address> parse_address(std::string_view text,
                                            std::optional<std::uint16_t> default_port = {});

// The IP addresses of the host, at least one, in the order that the system prefers. Waits for the
// name server if the host is a name. Errors: io.
[[nodiscard]] Result<std::vector<Address>> resolve(const Address& address);

// An IP address and a port, as system calls take them.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t length = 0;

  // Nothing for a name.
  [[nodiscard]] static std::optional<SocketAddress> of(const Address& address);
  [[nodiscard]] Address address() const;
  [[nodiscard]] sockaddr* raw() { return reinterpret_cast<sockaddr*>(&storage); }
  [[nodiscard]] const sockaddr* raw() const { return reinterpret_cast<const sockaddr*>(&storage); }
};

// Whether this machine has that IP address, so that it can listen there.
[[nodiscard]] bool is_local(const Address& address);

// The first IP address of the host that this machine has. Waits as resolve() does. Errors: io.
[[nodiscard]] Result<Address> resolve_local(const Address& address);

// The IP address from which this machine reaches that one, if it has a route. Sends nothing.
[[nodiscard]] std::optional<std::string> source_towards(const Address& address);

// The address that stands for all of this machine: "::", which includes IPv4, or "0.0.0.0" on a
// machine without IPv6.
[[nodiscard]] std::string wildcard_host();

}  // namespace paxledger::net
