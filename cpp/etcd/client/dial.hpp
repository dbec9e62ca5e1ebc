// Opens a TCP connection to one of the addresses of a name.
//
// A machine that is off does not refuse a connection, but stays silent. So the next address is
// tried after a short delay, while the earlier attempts continue (RFC 8305).
#pragma once

#include <stop_token>
#include <vector>

#include "base/os/descriptor.hpp"
#include "etcd/client/socket.hpp"

namespace paxledger::etcd {

// Returns the non-blocking descriptor of the first connection that is accepted, and rotates the
// addresses so that its own is the last. If none accepts, it clears them.
// Precondition: there is an address. Errors: unreachable(); shutting_down.
[[nodiscard]] Result<os::Descriptor> dial(std::vector<net::Address>& addresses, Deadline deadline,
                                          const std::stop_token& stop);

}  // namespace paxledger::etcd
