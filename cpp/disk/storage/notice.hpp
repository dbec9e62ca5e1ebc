// A message for the node's log.
#pragma once

#include <cstdint>
#include <string>

namespace paxledger::storage {

// Something that was found or repaired at start, for example a torn tail. The caller logs it.
struct Notice {
  enum class Level : std::uint8_t { info, warning, error };
  Level level = Level::info;
  std::string text;
};

}  // namespace paxledger::storage
