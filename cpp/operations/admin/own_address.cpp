#include "operations/admin/own_address.hpp"

#include <fmt/format.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>

#include "base/text.hpp"
#include "base/try.hpp"

namespace paxledger::admin {
namespace {

Result<std::string> local_host(const std::string& text) {
  ASSIGN_OR_RETURN(host, typed_host(text));
  const auto local = net::resolve_local({host, 0});
  if (local) return host;
  return Error{ErrorCode::configuration,
               local.error().message +
                   "; name one with --listen. If other machines reach this one there, through "
                   "address translation, use --advertise"};
}

Result<std::string> host_towards(const net::Address& other) {
  auto addresses = net::resolve(other);
  if (!addresses) return Error{ErrorCode::configuration, addresses.error().message};
  // Try IPv4 first. For IPv6, the system may choose a temporary address.
  std::stable_partition(addresses->begin(), addresses->end(),
                        [](const net::Address& each) { return !each.is_ipv6(); });
  for (const net::Address& each : *addresses) {
    if (auto host = net::source_towards(each)) return std::move(*host);
  }
  return Error{ErrorCode::configuration, "this machine has no route to " + other.host};
}

bool becomes_readable(int descriptor) {
  constexpr int kMilliseconds = 500;
  pollfd wanted{.fd = descriptor, .events = POLLIN};
  return ::poll(&wanted, 1, kMilliseconds) == 1;
}

}  // namespace

Result<std::string> typed_host(const std::string& text) {
  auto host = net::parse_host(trimmed(text));
  if (host) return *host == "localhost" ? "127.0.0.1" : *host;
  const bool has_port = net::parse_address(text).ok();
  return Error{ErrorCode::configuration,
               fmt::format("invalid host '{}': {}", text,
                           has_port ? "give ports with --client-port and --peer-port"
                                    : host.error().message)};
}

Result<OwnAddress> own_address(const std::string& listen, const std::string& advertise,
                               const std::optional<net::Address>& other) {
  if (listen.empty() && advertise.empty() && !other) {
    return Error{ErrorCode::configuration,
                 "--listen is required: the address or the name of this machine; or --advertise"};
  }
  ASSIGN_OR_RETURN(local, listen.empty() ? std::string() : local_host(listen));
  const auto choose_host = [&]() -> Result<std::string> {
    if (!advertise.empty()) return typed_host(advertise);
    if (!listen.empty()) return local;
    return host_towards(*other);
  };
  ASSIGN_OR_RETURN(host, choose_host());
  const net::Address announced{host, 0};
  if (announced.is_loopback() || announced.is_wildcard()) {
    return Error{ErrorCode::configuration,
                 fmt::format("other machines cannot reach {}; name another address of this one "
                             "with --listen or --advertise",
                             host)};
  }
  if (advertise.empty() || local == host) return OwnAddress{host, {}};
  if (!listen.empty()) return OwnAddress{host, local};
  return OwnAddress{host, announced.is_ipv6() || announced.is_name() ? "::" : "0.0.0.0"};
}

Result<PeerProbe> PeerProbe::open(const net::Address& address) {
  ASSIGN_OR_RETURN(local, net::resolve_local(address));
  const net::SocketAddress name = net::SocketAddress::of(local).value_or(net::SocketAddress());
  PeerProbe probe(os::Descriptor(
      ::socket(name.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)));
  const int yes = 1;
  const int no = 0;
  ::setsockopt(probe.descriptor_.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  if (local.is_ipv6()) {
    ::setsockopt(probe.descriptor_.get(), IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no);
  }
  if (::bind(probe.descriptor_.get(), name.raw(), name.length) == 0 &&
      ::listen(probe.descriptor_.get(), SOMAXCONN) == 0) {
    return probe;
  }
  const char* const reason = std::strerror(errno);
  return Error{ErrorCode::io, fmt::format("cannot listen at {}: {}", local.text(), reason)};
}

bool PeerProbe::is_reached(Duration timeout) const {
  constexpr unsigned char kGreeting = 0xff;  // the first byte of ZeroMQ
  const auto until = std::chrono::steady_clock::now() + timeout;
  while (std::chrono::steady_clock::now() < until) {
    if (!becomes_readable(descriptor_.get())) continue;
    const os::Descriptor connection(::accept4(descriptor_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (!connection.is_open()) continue;
    unsigned char first = 0;
    const bool has_spoken =
        becomes_readable(connection.get()) && ::read(connection.get(), &first, 1) == 1;
    if (has_spoken && first == kGreeting) return true;
  }
  return false;
}

}  // namespace paxledger::admin
