#include "servers/zeromq/monitor/listeners.hpp"

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <string>

#include "base/try.hpp"
#include "network/net/addresses/socket_file.hpp"

namespace paxledger::zeromq {
namespace {

Error cannot_listen(const std::string& where) {
  const std::string reason = std::strerror(errno);
  return {ErrorCode::io, "cannot listen on " + where + " for the front's status: " + reason};
}

Result<os::Descriptor> bind_port(const net::Address& address, bool is_shared) {
  const auto name = net::SocketAddress::of(address);
  if (!name) return Error{ErrorCode::io, address.text() + " is not an IP address"};
  os::Descriptor socket(::socket(name->storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const auto set = [&socket](int level, int option, int value) {
    ::setsockopt(socket.get(), level, option, &value, sizeof value);
  };
  set(SOL_SOCKET, SO_REUSEADDR, 1);
  set(SOL_SOCKET, SO_REUSEPORT, is_shared ? 1 : 0);
  if (address.is_ipv6()) set(IPPROTO_IPV6, IPV6_V6ONLY, 0);
  if (socket.is_open() && ::bind(socket.get(), name->raw(), name->length) == 0) return socket;
  return cannot_listen(address.http());
}

}  // namespace

bool has_listener(const std::filesystem::path& file) {
  const os::Descriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  return net::connect_to_file(socket.get(), file) || errno == EAGAIN;
}

Result<os::Descriptor> listen_at_file(const std::filesystem::path& file) {
  const std::string temporary = file.string() + "." + std::to_string(::getpid());
  ::unlink(temporary.c_str());
  os::Descriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  // The permissions of its folder decide who gets that far.
  if (socket.is_open() && net::bind_to_file(socket.get(), temporary) &&
      ::chmod(temporary.c_str(), 0666) == 0 && ::listen(socket.get(), SOMAXCONN) == 0 &&
      std::rename(temporary.c_str(), file.c_str()) == 0) {
    return socket;
  }
  const Error error = cannot_listen(file.string());
  ::unlink(temporary.c_str());
  return error;
}

Result<os::Descriptor> listen_at_port(const net::Address& address, bool has_predecessor) {
  ASSIGN_OR_RETURN(local,
                   address.is_name() ? net::resolve_local(address) : Result<net::Address>(address));
  if (!has_predecessor) {
    // Otherwise the fronts of two clusters would answer in turns.
    RETURN_IF_ERROR(bind_port(local, false));
  }
  ASSIGN_OR_RETURN(socket, bind_port(local, true));
  if (::listen(socket.get(), SOMAXCONN) == 0) return socket;
  return cannot_listen(address.http());
}

}  // namespace paxledger::zeromq
