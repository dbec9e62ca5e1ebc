#include "base/utf8.hpp"

#include <utf8proc.h>

namespace paxledger {

Utf8Character first_character(std::string_view text) {
  const auto* const bytes = reinterpret_cast<const utf8proc_uint8_t*>(text.data());
  if (bytes[0] < 0x80) return {text.substr(0, 1), bytes[0]};
  utf8proc_int32_t code_point = 0;
  const auto length = utf8proc_iterate(bytes, std::ssize(text), &code_point);
  if (length < 0) return {text.substr(0, 1), std::nullopt};
  return {text.substr(0, static_cast<std::size_t>(length)), static_cast<char32_t>(code_point)};
}

std::size_t utf8_length(std::string_view bytes) {
  std::size_t whole = 0;
  while (whole < bytes.size()) {
    if (static_cast<unsigned char>(bytes[whole]) < 0x80) {
      ++whole;
      continue;
    }
    const Utf8Character next = first_character(bytes.substr(whole));
    if (!next.code_point) break;
    whole += next.bytes.size();
  }
  return whole;
}

}  // namespace paxledger
