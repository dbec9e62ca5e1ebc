#include "network/net/addresses/address.hpp"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <memory>

#include "base/os/descriptor.hpp"
#include "base/text.hpp"
#include "base/try.hpp"

namespace paxledger::net {
namespace {

constexpr std::size_t kHostNameMax = 253;
constexpr std::size_t kHostLabelMax = 63;
constexpr std::string_view kLabelCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-_";

Error invalid_address(std::string reason) {
  return {ErrorCode::configuration, std::move(reason)};
}

std::optional<std::uint32_t> decimal_up_to(std::string_view text, std::uint32_t max) {
  std::uint32_t number = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (problem != std::errc() || end != text.data() + text.size() || number > max) return {};
  return number;
}

std::vector<std::string_view> labels_of(std::string_view host) {
  std::vector<std::string_view> labels;
  for (std::size_t begin = 0; begin <= host.size();) {
    const std::size_t dot = std::min(host.find('.', begin), host.size());
    labels.push_back(host.substr(begin, dot - begin));
    begin = dot + 1;
  }
  return labels;
}

// No name ends so, and the system would take it for an IPv4 address: 10.1, 0x7f000001.
bool ends_in_number(std::string_view host) {
  if (host.ends_with('.')) host.remove_suffix(1);
  const std::string_view last = host.substr(host.rfind('.') + 1);
  if (last.starts_with("0x")) return last.find_first_not_of("0123456789abcdef", 2) == last.npos;
  return !last.empty() && last.find_first_not_of("0123456789") == last.npos;
}

Result<std::string> parse_ipv4(std::string_view text) {
  const auto labels = labels_of(text);
  std::string host;
  for (const std::string_view label : labels) {
    const auto number = decimal_up_to(label, 255);
    if (!number || labels.size() != 4) {
      return invalid_address("an IPv4 address has four numbers from 0 to 255");
    }
    // Below 8, both readings agree.
    if (label.starts_with('0') && *number >= 8) {
      return invalid_address("the leading zero of " + std::string(label) +
                             " can mean an octal number; write it without");
    }
    host += (host.empty() ? "" : ".") + std::to_string(*number);
  }
  return host;
}

// A link-local address names its interface: fe80::1%eth0.
Result<std::string> parse_ipv6(std::string_view text) {
  const std::size_t percent = std::min(text.find('%'), text.size());
  const std::string number(text.substr(0, percent));
  const std::string zone(text.substr(percent));
  const bool is_zone = zone.size() > 1 && lower_ascii(zone).find_first_not_of(
                                              std::string(kLabelCharacters) + ".", 1) == zone.npos;
  in6_addr address{};
  if (number.find('\0') != number.npos || ::inet_pton(AF_INET6, number.c_str(), &address) != 1 ||
      !(zone.empty() || is_zone)) {
    return invalid_address("its host is not an IPv6 address");
  }
  std::array<char, INET6_ADDRSTRLEN> host{};
  if (IN6_IS_ADDR_V4MAPPED(&address)) {
    return std::string(::inet_ntop(AF_INET, &address.s6_addr[12], host.data(), host.size()));
  }
  return ::inet_ntop(AF_INET6, &address, host.data(), host.size()) + zone;
}

bool is_host_name(std::string_view host) {
  if (host.ends_with('.')) host.remove_suffix(1);
  const auto labels = labels_of(host);
  return host.size() <= kHostNameMax &&
         std::all_of(labels.begin(), labels.end(), [](std::string_view label) {
           return !label.empty() && label.size() <= kHostLabelMax && !label.starts_with('-') &&
                  label.find_first_not_of(kLabelCharacters) == label.npos;
         });
}

Result<std::vector<SocketAddress>> ask_system_for(const Address& address, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags | AI_NUMERICSERV;
  addrinfo* first = nullptr;
  const int code =
      ::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &first);
  if (code != 0) {
    const char* const reason = code == EAI_SYSTEM ? std::strerror(errno) : ::gai_strerror(code);
    return Error{ErrorCode::io, "cannot resolve " + address.host + ": " + reason};
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> list(first, ::freeaddrinfo);
  std::vector<SocketAddress> found;
  for (const addrinfo* each = first; each != nullptr; each = each->ai_next) {
    SocketAddress& next = found.emplace_back();
    next.length = each->ai_addrlen;
    std::memcpy(&next.storage, each->ai_addr, each->ai_addrlen);
  }
  return found;
}

// The own address of a socket after bind() or connect(). UDP sends nothing for either.
std::optional<std::string> own_host_after(int (*call)(int, const sockaddr*, socklen_t),
                                          const Address& address) {
  const auto target = SocketAddress::of(address);
  if (!target) return {};
  const os::Descriptor descriptor(
      ::socket(target->storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!descriptor.is_open()) return {};
  SocketAddress own{.length = sizeof(sockaddr_storage)};
  const bool found = call(descriptor.get(), target->raw(), target->length) == 0 &&
                     ::getsockname(descriptor.get(), own.raw(), &own.length) == 0;
  return found ? std::optional(own.address().host) : std::nullopt;
}

}  // namespace

std::string Address::text() const {
  return (is_ipv6() ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

bool Address::is_name() const {
  return !is_ipv6() && !ends_in_number(host);
}

bool Address::is_loopback() const {
  return host == "::1" || (host.starts_with("127.") && !is_name());
}

Result<std::string> parse_host(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']')) {
    return parse_ipv6(text.substr(1, text.size() - 2));
  }
  if (text.empty()) return invalid_address("it names no host");
  if (text.find(':') != text.npos) return parse_ipv6(text);
  std::string host = lower_ascii(text);
  if (!is_host_name(host)) return invalid_address("its host is neither a name nor an address");
  if (ends_in_number(host)) return parse_ipv4(host);
  return host;
}

Result<Address> parse_address(std::string_view text, std::optional<std::uint16_t> default_port) {
  const std::size_t colon = text.rfind(':');
  const bool is_bare_ipv6 = text.find(':') != colon && !text.starts_with('[');
  if (colon == text.npos || text.ends_with(']') || (is_bare_ipv6 && default_port)) {
    if (!default_port) return invalid_address("it names no port");
    ASSIGN_OR_RETURN(host, parse_host(text));
    return Address{std::move(host), *default_port};
  }
  if (is_bare_ipv6) {
    return invalid_address(
        "its host is neither a name nor an address; IPv6 needs brackets, as in [fd00::1]:7101");
  }
  const auto port = decimal_up_to(text.substr(colon + 1), 65'535);
  if (!port || *port == 0) return invalid_address("its port is not a number from 1 to 65535");
  ASSIGN_OR_RETURN(host, parse_host(text.substr(0, colon)));
  return Address{std::move(host), static_cast<std::uint16_t>(*port)};
}

Result<std::vector<Address>> resolve(const Address& address) {
  if (!address.is_name()) return std::vector{address};
  ASSIGN_OR_RETURN(found, ask_system_for(address, 0));
  std::vector<Address> addresses;
  for (const SocketAddress& each : found) {
    Address next = each.address();
    if (std::find(addresses.begin(), addresses.end(), next) == addresses.end()) {
      addresses.push_back(std::move(next));
    }
  }
  return addresses;
}

std::optional<SocketAddress> SocketAddress::of(const Address& address) {
  const auto found = ask_system_for(address, AI_NUMERICHOST);
  return found ? std::optional(found->front()) : std::nullopt;
}

Address SocketAddress::address() const {
  std::array<char, NI_MAXHOST> host{};
  std::array<char, NI_MAXSERV> port{};
  ::getnameinfo(raw(), length, host.data(), host.size(), port.data(), port.size(),
                NI_NUMERICHOST | NI_NUMERICSERV);
  return {host.data(), static_cast<std::uint16_t>(decimal_up_to(port.data(), 65'535).value_or(0))};
}

bool is_local(const Address& address) {
  return own_host_after(::bind, {address.host, 0}).has_value();
}

Result<Address> resolve_local(const Address& address) {
  ASSIGN_OR_RETURN(found, resolve(address));
  const auto local = std::find_if(found.begin(), found.end(), is_local);
  if (local != found.end()) return *local;
  return Error{ErrorCode::io, "\"" + address.host + "\" is not an address of this machine"};
}

std::optional<std::string> source_towards(const Address& address) {
  return own_host_after(::connect, address);
}

std::string wildcard_host() {
  return is_local({"::", 0}) ? "::" : "0.0.0.0";
}

}  // namespace paxledger::net
