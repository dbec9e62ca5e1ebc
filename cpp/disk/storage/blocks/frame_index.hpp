// The offsets of frames in a block file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace paxledger::storage {

// Stores the offset of about one frame per 64 KiB; the lengths in the frames lead to those between.
// So its size depends on the bytes of the history and not on the number of blocks.
//
// Invariants:
//  1. The first frame is marked, the first after damage, and every frame that starts `stride` bytes
//     or more after the previous mark. So each frame starts less than `stride` bytes after
//     at_or_before() of it.
//  2. Marks rise, in frames and in offsets.
// Not thread-safe.
class FrameIndex {
 public:
  static constexpr std::uint64_t kStrideBytes = std::uint64_t{64} << 10;

  struct Mark {
    std::uint32_t frame = 0;   // its number in the file, from 0
    std::uint32_t offset = 0;  // in the file, which is shorter than 4 GiB
  };

  // A stride of 0 marks every frame.
  explicit FrameIndex(std::uint64_t stride = kStrideBytes) : stride_(stride) {}

  // Adds frame number count().
  void add(std::uint64_t offset);
  // Adds frame number `frame`. Those from count() up to it are damaged, and must not be looked up.
  void add_as(std::size_t frame, std::uint64_t offset);
  // Removes the frames from number `count` on. Precondition: count <= count().
  void keep(std::size_t count);

  [[nodiscard]] std::size_t count() const { return count_; }
  // The last mark up to `frame`. Precondition: frame < count().
  [[nodiscard]] Mark at_or_before(std::size_t frame) const;
  [[nodiscard]] std::span<const Mark> marks() const { return marks_; }

 private:
  std::uint64_t stride_;
  std::uint32_t count_ = 0;
  std::vector<Mark> marks_;
};

}  // namespace paxledger::storage
