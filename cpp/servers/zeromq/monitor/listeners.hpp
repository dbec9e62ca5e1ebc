// The listening sockets of a Monitor. Each function returns a descriptor that the caller owns.
#pragma once

#include <filesystem>

#include "base/os/descriptor.hpp"
#include "base/result.hpp"
#include "network/net/addresses/address.hpp"

namespace paxledger::zeromq {

// Whether a process listens at this Unix socket, even one that hangs.
[[nodiscard]] bool has_listener(const std::filesystem::path& file);

// Replaces the file atomically, so that a caller reaches the old front or the new one. Errors: io.
[[nodiscard]] Result<os::Descriptor> listen_at_file(const std::filesystem::path& file);

// A later front may share the port. This one shares it only if it `has_predecessor`. Errors: io.
[[nodiscard]] Result<os::Descriptor> listen_at_port(const net::Address& address,
                                                    bool has_predecessor);

}  // namespace paxledger::zeromq
