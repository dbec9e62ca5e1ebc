// Text in UTF-8, as RFC 3629 defines it: no overlong forms, no surrogates.
//
// That definition needs no table of Unicode, so the results here are the same with each version of
// utf8proc, and the replicated state may depend on them. The properties of a character are not.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace paxledger {

// A character, or one byte that begins none.
struct Utf8Character {
  std::string_view bytes;
  std::optional<char32_t> code_point;
};

// Precondition: `text` is not empty.
[[nodiscard]] Utf8Character first_character(std::string_view text);

// How many bytes at the start are whole characters of UTF-8: bytes.size() if all are.
[[nodiscard]] std::size_t utf8_length(std::string_view bytes);

}  // namespace paxledger
