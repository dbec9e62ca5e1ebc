// Identifies a client's connection; never reused by a process.
#pragma once

#include <cstdint>

#include "base/strong_id.hpp"

namespace paxledger::net {

using ConnectionId = StrongId<struct ConnectionIdTag, std::uint64_t>;

}  // namespace paxledger::net
