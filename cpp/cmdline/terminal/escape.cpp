#include "cmdline/terminal/escape.hpp"

#include <fmt/format.h>
#include <locale.h>
#include <wchar.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>

#include "base/utf8.hpp"
#include "cmdline/terminal/format.hpp"

namespace paxledger::terminal {
namespace {

constexpr auto kUnlimited = std::numeric_limits<std::size_t>::max();

// Characters that are invisible but change how other text looks.
bool is_invisible(char32_t code_point) {
  static constexpr std::array<std::pair<char32_t, char32_t>, 12> kRanges = {{
      {0xAD, 0xAD},
      {0x61C, 0x61C},
      {0x180E, 0x180E},
      {0x200B, 0x200B},
      {0x200E, 0x200F},
      {0x2028, 0x202E},
      {0x2060, 0x206F},
      {0x3164, 0x3164},
      {0xFEFF, 0xFEFF},
      {0xFFF9, 0xFFFB},
      {0x1D173, 0x1D17A},
      {0xE0000, 0xE0FFF},
  }};
  return std::any_of(kRanges.begin(), kRanges.end(), [code_point](const auto& range) {
    return code_point >= range.first && code_point <= range.second;
  });
}

// Columns of a code point on a terminal; -1 if it is not printable.
int columns_of(char32_t code_point) {
  if (code_point < 0x80) return code_point >= 0x20 && code_point < 0x7F ? 1 : -1;
  // wcwidth() depends on the locale of the thread. Without C.UTF-8 everything is escaped.
  thread_local const locale_t previous =
      ::uselocale(::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr));
  static_cast<void>(previous);
  return is_invisible(code_point) ? -1 : ::wcwidth(static_cast<wchar_t>(code_point));
}

// The first character of a text, or its first byte if that is not UTF-8.
struct Character {
  std::string_view bytes;
  std::optional<char32_t> code_point;

  explicit Character(std::string_view text) : bytes(text.substr(0, 1)) {
    const auto first = static_cast<unsigned char>(text[0]);
    const std::size_t length = first < 0x80 ? 1 : first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
    const std::string_view candidate = text.substr(0, length);
    if (utf8_length(candidate) != candidate.size()) return;
    bytes = candidate;
    code_point = length == 1 ? first : first & (0x7Fu >> length);
    for (const char next : candidate.substr(1)) {
      *code_point = *code_point << 6 | (static_cast<unsigned char>(next) & 0x3Fu);
    }
  }

  [[nodiscard]] std::string escaped() const {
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
};

}  // namespace

std::string escape(std::string_view bytes) {
  return shorten(bytes, kUnlimited);
}

std::string shorten(std::string_view bytes, std::size_t columns) {
  std::string text;
  std::size_t used = 0;
  for (std::string_view rest = bytes; !rest.empty();) {
    const Character next(rest);
    const std::string escaped = next.escaped();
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
    const Character next(text);
    const bool kept = next.bytes == "\n" || next.bytes == "\t" || next.bytes == "\\";
    safe += kept ? std::string(next.bytes) : next.escaped();
    text.remove_prefix(next.bytes.size());
  }
  return safe;
}

std::size_t width(std::string_view text) {
  std::size_t width = 0;
  while (!text.empty()) {
    const Character next(text);
    if (next.code_point)
      width += static_cast<std::size_t>(std::max(columns_of(*next.code_point), 0));
    text.remove_prefix(next.bytes.size());
  }
  return width;
}

}  // namespace paxledger::terminal
