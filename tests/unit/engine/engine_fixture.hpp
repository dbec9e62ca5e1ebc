// What the tests of this folder share.
#pragma once

#include "core/kv/commands/command.hpp"

namespace paxledger::engine {

inline constexpr ClusterId kCluster{7};

// The moment that many milliseconds after the first one.
inline Instant at(std::int64_t ms) {
  return Instant(std::chrono::milliseconds(ms));
}

inline SharedBytes open_session() {
  const kv::Command command{kv::OpenSession{60'000}, SessionId(1)};
  return SharedBytes(kv::encode_command(command));
}

}  // namespace paxledger::engine
