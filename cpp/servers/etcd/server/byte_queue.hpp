// Bytes that are added at the back and taken from the front.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace paxledger::etcd {

// Holds at most twice the bytes that are left, and no memory when it is empty.
class ByteQueue {
 public:
  [[nodiscard]] std::string_view view() const { return std::string_view(bytes_).substr(taken_); }
  [[nodiscard]] bool empty() const { return bytes_.empty(); }
  [[nodiscard]] std::size_t held_bytes() const { return bytes_.size(); }

  // Returns the string to which new bytes are appended.
  [[nodiscard]] std::string& back() { return bytes_; }

  void take(std::size_t count) {
    taken_ += count;
    if (taken_ == 0 || taken_ < bytes_.size() - taken_) return;
    std::string(view()).swap(bytes_);
    taken_ = 0;
  }
  void clear() { take(view().size()); }

 private:
  std::string bytes_;
  std::size_t taken_ = 0;
};

}  // namespace paxledger::etcd
