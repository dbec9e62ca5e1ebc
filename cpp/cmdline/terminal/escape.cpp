#include "cmdline/terminal/escape.hpp"

#include <fmt/format.h>
#include <utf8proc.h>

#include <algorithm>
#include <cstdint>
#include <limits>

#include "base/utf8.hpp"
#include "cmdline/terminal/format.hpp"

namespace paxledger::terminal {
namespace {

constexpr auto kUnlimited = std::numeric_limits<std::size_t>::max();

// Columns of a code point on a terminal; -1 if it is not printable.
int columns_of(char32_t code_point) {
  if (code_point < 0x80) return code_point >= 0x20 && code_point < 0x7F ? 1 : -1;
  // Joiners and variation selectors are invisible, but emoji and Persian words need them.
  const bool is_joiner = code_point == 0x200C || code_point == 0x200D;
  if (is_joiner || (code_point >= 0xFE00 && code_point <= 0xFE0F)) return 0;
  const auto& property = *utf8proc_get_property(static_cast<utf8proc_int32_t>(code_point));
  switch (property.category) {
    case UTF8PROC_CATEGORY_CN:  // unassigned
    case UTF8PROC_CATEGORY_CC:  // controls
    case UTF8PROC_CATEGORY_CF:  // formatting, such as the direction of text
    case UTF8PROC_CATEGORY_ZL:  // the line separator
    case UTF8PROC_CATEGORY_ZP:  // the paragraph separator
      return -1;
    case UTF8PROC_CATEGORY_MC:  // Terminals give a spacing mark a column, and utf8proc none.
      return 1;
    default:
      return property.ignorable != 0 ? -1 : static_cast<int>(property.charwidth);
  }
}

std::string escaped_character(const Utf8Character& character) {
  const auto& [bytes, code_point] = character;
  if (code_point && columns_of(*code_point) >= 0 && bytes != "\\") return std::string(bytes);
  if (code_point && *code_point >= 0x80) {
    return fmt::format("\\u{{{:x}}}", static_cast<std::uint32_t>(*code_point));
  }
  switch (bytes[0]) {
    case '\n':
      return "\\n";
    case '\r':
      return "\\r";
    case '\t':
      return "\\t";
    case '\\':
      return "\\\\";
    default:
      return fmt::format("\\x{:02x}", static_cast<unsigned char>(bytes[0]));
  }
}

}  // namespace

std::string escape(std::string_view bytes) {
  return shorten(bytes, kUnlimited);
}

std::string shorten(std::string_view bytes, std::size_t columns) {
  std::string text;
  std::size_t used = 0;
  for (std::string_view rest = bytes; !rest.empty();) {
    const Utf8Character next = first_character(rest);
    const std::string escaped = escaped_character(next);
    // Combining marks have no width, so limit their number too.
    used += std::max<std::size_t>(1, width(escaped));
    if (used > columns) return fmt::format("{}… ({})", text, format_size(bytes.size()));
    text += escaped;
    rest.remove_prefix(next.bytes.size());
  }
  return text;
}

std::string escape_message(std::string_view text) {
  std::string safe;
  while (!text.empty()) {
    const Utf8Character next = first_character(text);
    const bool kept = next.bytes == "\n" || next.bytes == "\t" || next.bytes == "\\";
    safe += kept ? std::string(next.bytes) : escaped_character(next);
    text.remove_prefix(next.bytes.size());
  }
  return safe;
}

std::size_t width(std::string_view text) {
  std::size_t width = 0;
  while (!text.empty()) {
    const Utf8Character next = first_character(text);
    if (next.code_point)
      width += static_cast<std::size_t>(std::max(columns_of(*next.code_point), 0));
    text.remove_prefix(next.bytes.size());
  }
  return width;
}

}  // namespace paxledger::terminal
