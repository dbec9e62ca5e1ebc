// Secret keys in files.
#pragma once

#include <string>

#include "base/result.hpp"
#include "network/net/sockets/curve.hpp"

namespace paxledger::net {

// The keys of this file. Draws them if it does not exist; then only its owner may read it, and
// it survives a power loss. Errors: io, configuration (it has no secret key).
[[nodiscard]] Result<KeyPair> read_or_make_key(const std::string& file);

}  // namespace paxledger::net
