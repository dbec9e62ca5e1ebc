// The memory for replies and events that are being collected.
#pragma once

#include <algorithm>
#include <cstddef>

namespace paxledger::etcd {

class Memory {
 public:
  static constexpr std::size_t kBytes = std::size_t{512} << 20;
  // So that one reply leaves room for others.
  static constexpr std::size_t kShareBytesMax = kBytes / 2;

  // What one call or watch holds.
  class Share {
   public:
    explicit Share(Memory& memory) : memory_(&memory) {}
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    ~Share() { shrink_to(0); }

    // Returns whether there was room. Small shares still get some when large ones have had all.
    [[nodiscard]] bool grow(std::size_t bytes) {
      constexpr std::size_t kSmall = std::size_t{1} << 20;
      const std::size_t total = bytes_ + bytes <= kSmall ? kBytes : kBytes - kBytes / 8;
      if (bytes_ + bytes > kShareBytesMax || memory_->used_ + bytes > total) return false;
      bytes_ += bytes;
      memory_->used_ += bytes;
      return true;
    }
    void shrink_to(std::size_t bytes) {
      const std::size_t freed = bytes_ - std::min(bytes, bytes_);
      bytes_ -= freed;
      memory_->used_ -= freed;
    }

   private:
    Memory* memory_;
    std::size_t bytes_ = 0;
  };

 private:
  std::size_t used_ = 0;
};

}  // namespace paxledger::etcd
