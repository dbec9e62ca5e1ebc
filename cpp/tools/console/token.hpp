// Names that nobody can guess, for links and plans.
#pragma once

#include <random>
#include <string>

#include "base/bytes.hpp"

namespace paxledger::console {

// Returns 128 random bits in hexadecimal.
[[nodiscard]] inline std::string make_token() {
  std::random_device random;
  std::string bytes;
  for (int i = 0; i < 4; ++i) append_le(bytes, random());
  return to_hex(bytes);
}

}  // namespace paxledger::console
