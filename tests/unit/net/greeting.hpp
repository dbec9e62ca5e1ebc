// The first bytes of a ZeroMQ connection, for tests that play one side of it.
#pragma once

#include <string>

namespace paxledger::net::test {

// `mechanism` is "CURVE" for a side with keys, and "NULL" for one without.
inline std::string greeting(const std::string& mechanism) {
  std::string bytes = "\xff" + std::string(8, '\0') + "\x7f\x03\x01" + mechanism;
  bytes.resize(64);
  return bytes;
}

}  // namespace paxledger::net::test
