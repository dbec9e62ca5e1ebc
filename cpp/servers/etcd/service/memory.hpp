// The memory for replies and events that are being collected.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/invariant.hpp"
#include "servers/etcd/server/call.hpp"

namespace paxledger::etcd {

class Memory {
 public:
  static constexpr std::size_t kBytes = std::size_t{512} << 20;
  // Half of the total, so that one client leaves room for others.
  static constexpr std::size_t kConnectionBytesMax = kBytes / 2;

  // What one call or watch holds. The call must outlive it.
  class Share {
   public:
    Share(Memory& memory, Call& call)
        : memory_(&memory), connection_(&call.peer().collected_bytes) {}
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    ~Share() { shrink_to(0); }

    // Returns whether there was room. Small shares still get some when large ones have had all.
    [[nodiscard]] bool grow(std::size_t bytes) {
      constexpr std::size_t kSmall = std::size_t{1} << 20;
      const bool is_small = bytes_ + bytes <= kSmall;
      const std::size_t total = is_small ? kBytes : kBytes - kBytes / 8;
      const std::size_t own = kConnectionBytesMax + (is_small ? 16 * kSmall : 0);
      if (*connection_ + bytes > own || memory_->used_ + bytes > total) return false;
      bytes_ += bytes;
      *connection_ += bytes;
      memory_->used_ += bytes;
      check_invariants();
      return true;
    }
    void shrink_to(std::size_t bytes) {
      check_invariants();
      const std::size_t freed = bytes_ - std::min(bytes, bytes_);
      bytes_ -= freed;
      *connection_ -= freed;
      memory_->used_ -= freed;
    }

   private:
    void check_invariants() const {
      invariant(bytes_ <= *connection_ && *connection_ <= memory_->used_,
                "a share counts for its connection, and that for the total");
      invariant(memory_->used_ <= kBytes, "replies stay within the memory of the front");
    }

    Memory* memory_;
    std::size_t* connection_;
    std::size_t bytes_ = 0;
  };

 private:
  std::size_t used_ = 0;
};

}  // namespace paxledger::etcd
