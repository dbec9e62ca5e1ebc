#include "servers/node/clock.hpp"

#include <chrono>
#include <random>

namespace paxledger::node {

Instant monotonic_now() {
  return Instant(std::chrono::steady_clock::now().time_since_epoch());
}

Timestamp wall_now() {
  const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
  return Timestamp(static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(since_epoch).count()));
}

std::uint64_t random_number() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

}  // namespace paxledger::node
