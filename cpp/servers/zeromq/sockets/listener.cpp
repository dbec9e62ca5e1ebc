#include "servers/zeromq/sockets/listener.hpp"

#include <ifaddrs.h>
#include <netinet/in.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <vector>

#include "base/text.hpp"
#include "base/try.hpp"
#include "servers/zeromq/sockets/stream_socket.hpp"

namespace paxledger::zeromq {
namespace {

constexpr mode_t kSocketFileMode = 0660;

Error cannot_listen(int number) {
  if (number == EADDRINUSE) return {ErrorCode::io, "cannot listen: the address is already in use"};
  return {ErrorCode::io, "cannot listen: " + std::generic_category().message(number)};
}

bool is_stale(const net::SocketAddress& address) {
  const os::Descriptor probe = open_socket_for(address);
  return ::connect(probe.get(), address.raw(), address.length) != 0 && errno == ECONNREFUSED;
}

// Returns the IP addresses of the interface, or nothing if there is no such interface. The settings
// have the name in lower case.
std::optional<std::vector<net::Address>> addresses_of_interface(const std::string& name) {
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) return std::nullopt;
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owner(first, ::freeifaddrs);
  std::optional<std::vector<net::Address>> found;
  for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
    if (lower_ascii(each->ifa_name) != name) continue;
    if (!found) found.emplace();
    const int family = each->ifa_addr != nullptr ? each->ifa_addr->sa_family : AF_UNSPEC;
    if (family != AF_INET && family != AF_INET6) continue;
    net::SocketAddress address;
    address.length = family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    std::memcpy(&address.storage, each->ifa_addr, address.length);
    const net::Address ip = address.address();
    if (!ip.host.starts_with("fe80:")) found->push_back(ip);
  }
  return found;
}

// As for zmq_bind, an interface comes before a host of the same name, and IPv4 before IPv6.
Result<net::Address> address_for_name(const net::Address& named) {
  const auto addresses = addresses_of_interface(named.host);
  if (!addresses) return net::resolve_local(named);
  if (addresses->empty()) {
    return Error{ErrorCode::io,
                 "cannot listen: the interface " + named.host + " has no IP address"};
  }
  return net::Address{std::ranges::min(*addresses, {}, &net::Address::is_ipv6).host, named.port};
}

}  // namespace

Result<void> Listener::open(bool has_predecessor) {
  Result<void> opened = address_.is_ipc() ? open_ipc(has_predecessor) : open_tcp(has_predecessor);
  const bool waits_for_name = has_predecessor && address_.is_ipc() && !has_file();
  is_open_ = opened.ok() || waits_for_name;
  return is_open_ ? Result<void>() : opened;
}

Result<void> Listener::open_tcp(bool has_predecessor) {
  net::Address local = address_.tcp;
  if (!net::SocketAddress::of(local)) {
    ASSIGN_OR_RETURN(resolved, address_for_name(local));
    local = resolved;
  }
  const std::optional<net::SocketAddress> address = net::SocketAddress::of(local);
  if (!address) return cannot_listen(EADDRNOTAVAIL);
  RETURN_IF_ERROR(listen_at(*address, has_predecessor));
  // Set after the listen, the option admits a successor, and has not joined a stranger.
  set_option(socket_, SOL_SOCKET, SO_REUSEPORT, 1);
  return {};
}

Result<void> Listener::open_ipc(bool has_predecessor) {
  const net::SocketAddress address = ipc_address(address_.ipc_path);
  const char* const path = address_.ipc_path.c_str();
  struct stat file {};
  if (has_file() && ::lstat(path, &file) == 0) {
    if (!S_ISSOCK(file.st_mode))
      return Error{ErrorCode::io, "cannot listen: a file that is not a socket has this path"};
    if (!has_predecessor && !is_stale(address)) return cannot_listen(EADDRINUSE);
    ::unlink(path);
  }
  return listen_at(address, false);
}

Result<void> Listener::listen_at(const net::SocketAddress& address, bool shares_port) {
  os::Descriptor socket = open_socket_for(address);
  if (!socket.is_open()) return cannot_listen(errno);
  set_option(socket, SOL_SOCKET, SO_REUSEADDR, 1);
  if (shares_port) set_option(socket, SOL_SOCKET, SO_REUSEPORT, 1);
  if (address.storage.ss_family == AF_INET6) set_option(socket, IPPROTO_IPV6, IPV6_V6ONLY, 0);
  if (::bind(socket.get(), address.raw(), address.length) != 0) return cannot_listen(errno);
  // Nobody can connect before the listen.
  if (has_file() && ::chmod(address_.ipc_path.c_str(), kSocketFileMode) != 0)
    return cannot_listen(errno);
  if (::listen(socket.get(), SOMAXCONN) != 0 ||
      !loop_.watch(socket.get(), net::Selector::kReadable, *this)) {
    return cannot_listen(errno);
  }
  if (socket_.is_open()) loop_.unwatch(socket_.get());
  socket_ = std::move(socket);
  inode_ = inode_of_file();
  return {};
}

ino_t Listener::inode_of_file() const {
  struct stat file {};
  return has_file() && ::lstat(address_.ipc_path.c_str(), &file) == 0 ? file.st_ino : 0;
}

void Listener::on_ready(net::Selector::Events /*events*/) {
  constexpr int kAcceptsInTurnMax = 64;
  for (int i = 0; i < kAcceptsInTurnMax && socket_.is_open(); ++i) {
    os::Descriptor accepted(
        ::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!accepted.is_open()) return;
    accepted_(std::move(accepted));
  }
}

// The socket file is missing if somebody has deleted it, or if a successor has failed to start.
void Listener::tick() {
  if (!is_open_ || !address_.is_ipc()) return;
  const bool is_missing = has_file() ? inode_of_file() == 0 : !socket_.is_open();
  if (is_missing) std::ignore = listen_at(ipc_address(address_.ipc_path), false);
}

void Listener::close() {
  is_open_ = false;
  if (!socket_.is_open()) return;
  if (has_file() && inode_of_file() == inode_) ::unlink(address_.ipc_path.c_str());
  loop_.unwatch(socket_.get());
  socket_ = {};
}

}  // namespace paxledger::zeromq
