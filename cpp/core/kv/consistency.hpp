// How fresh a read must be.
#pragma once

#include <cstdint>

namespace paxledger::kv {

// The first two numbers are those of the client protocol.
enum class Consistency : std::uint8_t {
  linearizable = 0,  // sees every write that was acknowledged before the read began
  local = 1,         // what the asked node has applied, which may be stale
  ledger = 2,        // linearizable, and leaves a block behind: clients send it as a kv::Read
};

}  // namespace paxledger::kv
