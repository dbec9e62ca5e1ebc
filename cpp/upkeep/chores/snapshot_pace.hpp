// How fast a snapshot is written. Fast writing delays requests; slow writing delays the next start,
// which applies all blocks after the snapshot before.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace paxledger::upkeep {

// The pause before the next piece. A snapshot is written at about 12 MB/s, or four times as fast as
// blocks are appended if that is more. Bytes and time count from its beginning.
[[nodiscard]] constexpr std::chrono::microseconds snapshot_pause(std::uint64_t written,
                                                                 std::uint64_t appended,
                                                                 std::uint64_t elapsed_us,
                                                                 bool is_signer_busy) {
  constexpr std::uint64_t kLagBytesMax = std::uint64_t{48} << 20;
  const std::uint64_t due = std::max(4 * appended, 12 * elapsed_us);
  const std::uint64_t lag = std::min(due - std::min(due, written), kLagBytesMax);
  // Leave the processor to the signer: together they would delay requests the most.
  const std::uint64_t pause_us_max = is_signer_busy ? 200'000 : 20'000;
  return std::chrono::microseconds(pause_us_max * (kLagBytesMax - lag) / kLagBytesMax);
}

}  // namespace paxledger::upkeep
