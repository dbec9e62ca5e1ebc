// The owner of a file descriptor, and reads and writes that continue until they are done.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

namespace paxledger::os {

// Closes its descriptor when it is destroyed or assigned to. That leaves errno alone, so a caller
// can still read why an earlier call has failed.
class Descriptor {
 public:
  Descriptor() = default;
  // Takes the result of a call such as open(). A negative one gives a descriptor that is not open.
  explicit Descriptor(int number) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(other.release()) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    const Descriptor former(std::exchange(number_, other.release()));
    return *this;
  }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() { reset(); }

  [[nodiscard]] bool is_open() const { return number_ >= 0; }
  [[nodiscard]] int get() const { return number_; }
  // Gives up the descriptor without closing it, for a library that closes it itself.
  int release() { return std::exchange(number_, -1); }

  // Closes the descriptor, if it is open, and ignores errors.
  void reset();
  // Closes a file that was written: a network file system may report a failed write only now.
  // Returns false, with errno, after an error. The descriptor is closed in either case.
  [[nodiscard]] bool close();

 private:
  int number_ = -1;
};

// The next three repeat a call that a signal has interrupted, and set errno if they fail.

// Waits for input, also from a non-blocking pipe. Returns the number of bytes, and 0 at the end.
[[nodiscard]] std::optional<std::size_t> read_some(int descriptor, std::span<char> buffer);
// Also fails if the file ends before the buffer is full.
[[nodiscard]] bool read_fully_at(int descriptor, std::uint64_t offset, std::span<char> buffer);
[[nodiscard]] bool write_fully(int descriptor, std::string_view bytes);

}  // namespace paxledger::os
