#include "base/bytes.hpp"

#include <algorithm>
#include <type_traits>

namespace paxledger {

std::size_t shared_prefix_size(std::string_view a, std::string_view b) {
  const std::size_t size = std::min(a.size(), b.size());
  std::size_t at = 0;
  const auto skip_equal = [&](auto width) {
    while (at + width <= size && std::memcmp(a.data() + at, b.data() + at, width) == 0) at += width;
  };
  // The compiler compares a constant width of up to eight bytes in one instruction.
  if (size >= 256) skip_equal(std::integral_constant<std::size_t, 64>());
  skip_equal(std::integral_constant<std::size_t, 8>());
  skip_equal(std::integral_constant<std::size_t, 1>());
  return at;
}

std::string to_hex(std::string_view bytes) {
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string text;
  text.reserve(bytes.size() * 2);
  for (const char byte : bytes) {
    const auto value = static_cast<unsigned char>(byte);
    text.push_back(kDigits[value >> 4]);
    text.push_back(kDigits[value & 15]);
  }
  return text;
}

std::string printable(std::string_view bytes, std::size_t limit) {
  std::string text;
  for (const char byte : bytes.substr(0, limit)) {
    const auto value = static_cast<unsigned char>(byte);
    if (value >= 0x20 && value < 0x7f && byte != '\\') {
      text.push_back(byte);
    } else {
      text += "\\x" + to_hex(std::string_view(&byte, 1));
    }
  }
  if (bytes.size() > limit) text += "…";
  return text;
}

}  // namespace paxledger
