#include "servers/node/clock.hpp"

#include <chrono>
#include <random>

namespace paxledger::node {

Instant monotonic_now() {
  return Instant(std::chrono::steady_clock::now().time_since_epoch());
}

std::uint64_t random_number() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

}  // namespace paxledger::node
