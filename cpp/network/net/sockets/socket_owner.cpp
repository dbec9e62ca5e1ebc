#include "network/net/sockets/socket_owner.hpp"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <mutex>
#include <system_error>

#include "base/os/descriptor.hpp"
#include "base/try.hpp"
#include "network/net/addresses/address.hpp"

namespace paxledger::net {
namespace {

struct DiagRequest {
  nlmsghdr header;
  inet_diag_req_v2 body;
};

// The kernel appends attributes, which a short read discards.
struct DiagReply {
  nlmsghdr header;
  inet_diag_msg body;
};

Error diag_failure(int number) {
  return {ErrorCode::io, "sock_diag: " + std::generic_category().message(number)};
}

// The first call opens the socket, when a guard is opened, and it stays open. So a server that has
// no free descriptor can still check a connection.
Result<DiagReply> ask_sock_diag(const DiagRequest& request) {
  static std::mutex mutex;
  static int kernel = -1;
  static pid_t opened_by = 0;  // A fork must not read the replies to its parent.
  const std::lock_guard lock(mutex);
  if (kernel < 0 || opened_by != ::getpid()) {
    kernel = ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    opened_by = ::getpid();
  }
  // The kernel answers within write(). recv() is avoided, because listener.cpp replaces it.
  DiagReply reply{};
  if (kernel < 0 || ::write(kernel, &request, sizeof request) < 0 ||
      ::read(kernel, &reply, sizeof reply) < 0) {
    return diag_failure(errno);
  }
  return reply;
}

// Returns the port, and copies the host. Both are in the byte order of the network.
in_port_t split_for_diag(const SocketAddress& address, void* host) {
  if (address.storage.ss_family == AF_INET6) {
    const auto* ipv6 = reinterpret_cast<const sockaddr_in6*>(address.raw());
    std::memcpy(host, &ipv6->sin6_addr, sizeof ipv6->sin6_addr);
    return ipv6->sin6_port;
  }
  const auto* ipv4 = reinterpret_cast<const sockaddr_in*>(address.raw());
  std::memcpy(host, &ipv4->sin_addr, sizeof ipv4->sin_addr);
  return ipv4->sin_port;
}

// Returns the TCP socket that has the address `own`, and is connected to `other`. For
// a socket that listens, `other` is all zeros. An IPv4 address and its IPv6 form find the same
// socket.
Result<TcpSocketFacts> find_tcp_socket(const SocketAddress& own, const SocketAddress& other) {
  DiagRequest request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = static_cast<std::uint8_t>(own.storage.ss_family);
  request.body.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& id = request.body.id;
  id.idiag_sport = split_for_diag(own, id.idiag_src);
  id.idiag_dport = split_for_diag(other, id.idiag_dst);
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;

  ASSIGN_OR_RETURN(reply, ask_sock_diag(request));
  if (reply.header.nlmsg_type != SOCK_DIAG_BY_FAMILY) return diag_failure(ENOENT);
  // Without such a connection, the kernel answers with a socket that listens at `own`.
  if (reply.body.id.idiag_dport != id.idiag_dport) return diag_failure(ENOENT);
  return TcpSocketFacts{reply.body.idiag_uid, reply.body.idiag_inode, reply.body.idiag_rqueue,
                        reply.body.idiag_wqueue};
}

std::optional<uid_t> owner_of_unix_peer(int connection) {
  ucred peer{};
  socklen_t length = sizeof peer;
  if (::getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &length) != 0) return std::nullopt;
  return peer.uid;
}

}  // namespace

std::optional<TcpSocketFacts> open_or_closed_tcp_socket_of_peer(int connection) {
  SocketAddress here{.length = sizeof(sockaddr_storage)};
  SocketAddress there{.length = sizeof(sockaddr_storage)};
  if (::getsockname(connection, here.raw(), &here.length) != 0) return std::nullopt;
  if (::getpeername(connection, there.raw(), &there.length) != 0) return std::nullopt;
  const Result<TcpSocketFacts> socket = find_tcp_socket(there, here);
  return socket ? std::optional(*socket) : std::nullopt;
}

std::optional<TcpSocketFacts> tcp_socket_of_peer(int connection) {
  const std::optional<TcpSocketFacts> socket = open_or_closed_tcp_socket_of_peer(connection);
  return socket && !socket->is_closed() ? socket : std::nullopt;
}

std::optional<uid_t> owner_of_peer(int connection) {
  SocketAddress here{.length = sizeof(sockaddr_storage)};
  if (::getsockname(connection, here.raw(), &here.length) != 0) return std::nullopt;
  if (here.storage.ss_family == AF_UNIX) return owner_of_unix_peer(connection);
  const std::optional<TcpSocketFacts> socket = tcp_socket_of_peer(connection);
  return socket ? std::optional(socket->owner) : std::nullopt;
}

Result<void> check_kernel_tells_owners() {
  SocketAddress address = SocketAddress::of({"127.0.0.1", 0}).value_or(SocketAddress());
  const os::Descriptor probe(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!probe.is_open() || ::bind(probe.get(), address.raw(), address.length) != 0 ||
      ::listen(probe.get(), 0) != 0 ||
      ::getsockname(probe.get(), address.raw(), &address.length) != 0) {
    return Error{ErrorCode::io,
                 "cannot listen on 127.0.0.1: " + std::generic_category().message(errno)};
  }
  ASSIGN_OR_RETURN(socket, find_tcp_socket(address, SocketAddress()));
  if (socket.owner == ::geteuid()) return {};
  return Error{ErrorCode::io, "sock_diag gives a wrong user"};
}

}  // namespace paxledger::net
