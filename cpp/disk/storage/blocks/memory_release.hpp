// When to return the allocator's free memory to the system, which matters after catching up.
#pragma once

#include <chrono>
#include <cstdint>
#include <utility>

namespace paxledger::storage {

// malloc_trim() holds the lock of a heap while it visits all free chunks, and so stalls the event
// loop. Further writes would also need the memory again. So a release waits until writes are rare.
class MemoryRelease {
 public:
  // Tells whether to release now. `written_bytes` counts all blocks since the start.
  [[nodiscard]] bool take_if_due(std::chrono::steady_clock::time_point now,
                                 std::uint64_t written_bytes) {
    if (now < next_look_) return false;
    next_look_ = now + kLookInterval;
    const std::uint64_t recent = written_bytes - std::exchange(bytes_at_look_, written_bytes);
    if (recent > kQuietBytesMax) return false;
    if (written_bytes - bytes_at_release_ < kBytesPerRelease) return false;
    bytes_at_release_ = written_bytes;
    return true;
  }

 private:
  static constexpr std::chrono::seconds kLookInterval{1};
  static constexpr std::uint64_t kQuietBytesMax = std::uint64_t{256} << 10;
  static constexpr std::uint64_t kBytesPerRelease = std::uint64_t{64} << 20;

  std::chrono::steady_clock::time_point next_look_;
  std::uint64_t bytes_at_look_ = 0;
  std::uint64_t bytes_at_release_ = 0;
};

}  // namespace paxledger::storage
