// Joins texts and numbers into a message. It compiles much faster than a formatting library.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace paxledger::backup {

inline void append_part(std::string& text, std::string_view part) {
  text += part;
}

inline void append_part(std::string& text, std::uint64_t part) {
  text += std::to_string(part);
}

template <class... Parts>
[[nodiscard]] std::string concat(const Parts&... parts) {
  std::string text;
  (append_part(text, parts), ...);
  return text;
}

}  // namespace paxledger::backup
