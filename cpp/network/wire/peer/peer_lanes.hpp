// Which of the two connections to a peer a message takes (docs/decisions/0032).
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/paxos/messages.hpp"

namespace paxledger::wire {

// Messages of one lane arrive in order. Those of `control` never wait behind those of `data`.
enum class Lane : std::uint8_t { control, data };

[[nodiscard]] Lane lane_of(const paxos::Message& message);

// The bytes of the values, commands or blocks in a message.
[[nodiscard]] std::size_t payload_bytes(const paxos::Message& message);

}  // namespace paxledger::wire
