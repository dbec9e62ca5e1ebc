// Reads the fields of a binary format from bytes that nobody has checked.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/digest.hpp"

namespace paxledger {

// Appends length:u32 and the bytes.
inline void append_sized(std::string& out, std::string_view bytes) {
  append_le(out, static_cast<std::uint32_t>(bytes.size()));
  out += bytes;
}

// Unsigned LEB128: seven bits per byte, the lowest first.
inline void append_varint(std::string& out, std::uint64_t number) {
  for (; number >= 128; number >>= 7) out += static_cast<char>(number | 128);
  out += static_cast<char>(number);
}
inline void append_varint_sized(std::string& out, std::string_view bytes) {
  append_varint(out, bytes.size());
  out += bytes;
}

// After a read beyond the end, all reads give zero or nothing. So check failed() once, at the end.
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  // Each field of each command passes here, so a call would cost more than the work.
  [[gnu::always_inline]] std::string_view bytes(std::size_t count) {
    if (count > rest_.size()) {
      fail();
      return {};
    }
    const std::string_view taken(rest_.data(), count);
    rest_ = {rest_.data() + count, rest_.size() - count};
    return taken;
  }
  template <class Integer>
  Integer number() {
    const std::string_view taken = bytes(sizeof(Integer));
    return failed_ ? Integer{0} : read_le<Integer>(taken, 0);
  }
  template <class Id>
  Id id() {
    return Id(number<typename Id::rep>());
  }
  Digest digest() {
    const std::string_view taken = bytes(sizeof(Digest));
    return failed_ ? Digest() : Digest::from(taken);
  }
  // What append_sized() wrote.
  std::string_view sized() { return bytes(number<std::uint32_t>()); }
  std::string_view rest() { return bytes(rest_.size()); }

  std::uint64_t varint() {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<std::uint8_t>(rest_.front());
      rest_.remove_prefix(1);
      value |= std::uint64_t{byte & 127U} << shift;
      if (byte < 128) return value;
    }
    fail();
    return 0;
  }
  std::string_view varint_sized() { return bytes(varint()); }

  // For a value that is not allowed.
  void fail() {
    failed_ = true;
    rest_ = {};
  }

  [[nodiscard]] bool empty() const { return rest_.empty(); }
  [[nodiscard]] bool failed() const { return failed_; }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

}  // namespace paxledger
