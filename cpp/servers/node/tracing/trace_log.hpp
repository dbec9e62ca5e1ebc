// What a node writes of its trace to its log.
#pragma once

#include <cstdint>

namespace paxledger::node {

enum class TraceLog : std::uint8_t { nothing, without_heartbeats, with_heartbeats };

}  // namespace paxledger::node
