// Text as people save and type it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger {

// Turns a text file, piece by piece, into UTF-8 with LF and without a byte order mark.
//
// Lines may end with CRLF or CR. The file may be in UTF-16 with a byte order mark, as PowerShell
// writes it. Bytes that are not valid stay invalid, for the reader to refuse.
class TextDecoder {
 public:
  [[nodiscard]] std::string add(std::string_view bytes, bool is_last);

 private:
  enum class Encoding : std::uint8_t { unknown, utf8, utf16_little, utf16_big };

  void detect_encoding();
  [[nodiscard]] std::string take_utf16(bool is_last);

  Encoding encoding_ = Encoding::unknown;
  std::string pending_;  // the beginning of a byte order mark, or of a character
  bool after_return_ = false;
};

// A whole file through a TextDecoder, without spaces at the ends of its lines.
[[nodiscard]] std::string decode_text(std::string_view bytes);

// The lines of a file that are not blank, each trimmed.
[[nodiscard]] std::vector<std::string> text_lines(std::string_view bytes);

// The first word of a file; empty if there is none.
[[nodiscard]] std::string first_word(std::string_view bytes);

// Without spaces, tabs, line ends and no-break spaces at both ends.
[[nodiscard]] std::string_view trimmed(std::string_view text);

// The parts between the separators, empty ones too. An empty text has one part.
[[nodiscard]] std::vector<std::string> split(std::string_view text, char separator);

// Removes the text up to the first separator, or all, and returns it without the separator.
std::string_view take_until(std::string_view& text, char separator);

// Only A to Z change.
[[nodiscard]] std::string lower_ascii(std::string_view text);

// Quoted, if needed, so that a shell reads it back as one word.
[[nodiscard]] std::string shell_word(std::string_view text);

}  // namespace paxledger
