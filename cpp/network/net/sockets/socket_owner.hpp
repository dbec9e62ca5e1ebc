// Asks the kernel which user of this machine is at the other end of a connection (sock_diag(7)).
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>

#include "base/result.hpp"

namespace paxledger::net {

// Returns the user who made the socket at the other end of a TCP or Unix connection. Returns
// nothing if no process of this network namespace holds that socket, or if the kernel does not
// tell. Does not block. Any thread may call it.
[[nodiscard]] std::optional<uid_t> owner_of_peer(int connection);

// A TCP socket of this network namespace.
struct TcpSocketFacts {
  uid_t owner = 0;
  std::uint64_t inode = 0;
  std::uint64_t unread_bytes = 0;  // received, and not read by its process
  std::uint64_t unsent_bytes = 0;  // written, and not acknowledged

  // A socket that its process has closed has no inode, and may have the uid of root.
  [[nodiscard]] bool is_closed() const { return inode == 0; }
};
// Returns the socket at the other end of a TCP connection, under the same conditions.
[[nodiscard]] std::optional<TcpSocketFacts> tcp_socket_of_peer(int connection);
// Also returns one that its process has closed, and that the kernel still has.
[[nodiscard]] std::optional<TcpSocketFacts> open_or_closed_tcp_socket_of_peer(int connection);

// Tries that on a socket of this process. Errors: io, with the reason alone.
[[nodiscard]] Result<void> check_kernel_tells_owners();

}  // namespace paxledger::net
