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

// After a read beyond the end, all reads give zero or nothing. So check failed() once, at the end.
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  std::string_view bytes(std::size_t count) {
    if (count > rest_.size()) {
      failed_ = true;
      rest_ = {};
    }
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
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

  [[nodiscard]] bool empty() const { return rest_.empty(); }
  [[nodiscard]] bool failed() const { return failed_; }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

}  // namespace paxledger
