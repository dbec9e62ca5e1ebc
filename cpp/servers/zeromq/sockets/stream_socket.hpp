// Makes the sockets of tcp:// and ipc:// addresses. None of them blocks.
#pragma once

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
// Sends small messages at once, and notices a machine that has gone within a minute.
void tune_connection(const os::Descriptor& socket);

}  // namespace paxledger::zeromq
