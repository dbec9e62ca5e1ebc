// Makes the sockets of tcp:// and ipc:// addresses. None of them blocks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/os/descriptor.hpp"
#include "network/net/addresses/address.hpp"

namespace paxledger::zeromq {

// Precondition: the path, or @NAME, fits into a sockaddr_un.
[[nodiscard]] net::SocketAddress ipc_address(const std::string& path);

// The result is not open after a failure, and errno says why.
[[nodiscard]] os::Descriptor open_socket_for(const net::SocketAddress& address);
// Begins to connect. A later failure shows when the socket is read.
[[nodiscard]] os::Descriptor begin_connect(const net::SocketAddress& address);

void set_option(const os::Descriptor& socket, int level, int name, int value);
// Lets the last bytes of a TCP connection share a segment with its FIN. They wait up to 200 ms.
void hold_output_for_fin(const os::Descriptor& socket);
// Lets the close send RST instead of FIN.
void reset_at_close(const os::Descriptor& socket);
// Sends small messages at once, and probes an idle peer. The kernel keeps the connection through an
// outage for as long as it can.
void tune_connection(const os::Descriptor& socket);
// Also probes a peer whose window is full every few seconds, and not every two minutes. It has no
// effect before Linux 6.15.
void probe_often(const os::Descriptor& socket);

// Returns nothing unless the socket is connected.
[[nodiscard]] std::optional<net::SocketAddress> peer_address_of(const os::Descriptor& socket);
// Returns whether this errno says that the peer has ended the connection.
[[nodiscard]] bool is_reset(int number);

// What the kernel hears of the peer's machine.
enum class LinkState : std::uint8_t {
  answers,  // It has sent something within the last 45 s. So does each peer of ipc.
  unasked,  // It has not, but it has not missed two probes either.
  silent,
  ended,  // The kernel no longer has the connection.
};
[[nodiscard]] LinkState link_state_of(int socket);

}  // namespace paxledger::zeromq
