#include "base/os/wall_clock.hpp"

#include <cstdint>

namespace paxledger::os {

Timestamp wall_now() {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  return Timestamp(static_cast<std::uint64_t>(since_1970 / std::chrono::microseconds(1)));
}

}  // namespace paxledger::os
