#include "network/config/letters.hpp"

#include <algorithm>
#include <array>

#include "base/bytes.hpp"
#include "base/utf8.hpp"

namespace paxledger::config {
namespace {

// The first and the last character, which have equally many bytes. UTF-8 sorts as its code points
// do.
struct Range {
  std::string_view first;
  std::string_view last;
};

constexpr std::array<Range, 12> kLetters = {{
    {"A", "Z"},
    {"a", "z"},
    {"\u00c0", "\u00d6"},  // Latin-1, up to the sign of multiplication
    {"\u00d8", "\u00f6"},  // Latin-1, up to the sign of division
    {"\u00f8", "\u05ff"},  // Latin, accents, Greek, Cyrillic, Armenian, Hebrew
    {"\u0620", "\u07ff"},  // Arabic, Syriac, Thaana
    {"\u0900", "\u115e"},  // the scripts of India, Thai, Georgian
    {"\u1200", "\u167f"},  // Ethiopic, Cherokee, Canadian syllabics
    {"\u1e00", "\u1fff"},  // Vietnamese, Greek with accents
    {"\u3041", "\u312f"},  // kana, Bopomofo
    {"\u3400", "\u9fff"},  // Chinese characters
    {"\uac00", "\ud7a3"},  // Hangul
}};

}  // namespace

std::size_t letter_bytes(std::string_view text) {
  for (const Range& range : kLetters) {
    const std::string_view start = text.substr(0, range.first.size());
    const bool is_whole = start.size() == range.first.size() && utf8_length(start) == start.size();
    if (is_whole && range.first <= start && start <= range.last) return start.size();
  }
  return 0;
}

std::string as_typed(std::string_view text, std::size_t characters_max) {
  std::string shown;
  for (std::size_t count = 0; count < characters_max && !text.empty(); ++count) {
    const std::size_t bytes = letter_bytes(text);
    shown += bytes == 0 ? printable(text.substr(0, 1)) : std::string(text.substr(0, bytes));
    text.remove_prefix(std::max<std::size_t>(bytes, 1));
  }
  return text.empty() ? shown : shown + "…";
}

}  // namespace paxledger::config
