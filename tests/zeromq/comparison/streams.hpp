// The byte streams of the comparison. They are written here, and not by the module under test.
#pragma once

#include <random>
#include <string>

#include "servers/zeromq/zmtp/protocol.hpp"

namespace paxledger::zmtp::comparison {

// The limit of our parser in the comparison. Some generated messages exceed it.
inline constexpr std::size_t kMessageBytesMax = 700;

// Returns all that a peer of a socket of `own_type` might send, from its greeting on.
[[nodiscard]] std::string generate_stream(SocketType own_type, std::mt19937& random);
// Flips a bit, or sets, inserts, removes or repeats bytes.
void mutate(std::string& stream, std::mt19937& random);
// Returns a last message. It arrives only if the reader has accepted all before it.
[[nodiscard]] std::string end_mark();

}  // namespace paxledger::zmtp::comparison
