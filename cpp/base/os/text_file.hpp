// Text files as people save them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/os/encoding.hpp"

namespace paxledger::os {

// Returns the byte order mark of UTF-8 or UTF-16 with which a file begins, or an empty view.
[[nodiscard]] std::string_view byte_order_mark(std::string_view start);

// Turns a text file, piece by piece, into UTF-8 with LF and without a byte order mark. Lines may
// end with CRLF or CR. Bytes that are not valid stay invalid, for the reader to refuse.
class TextDecoder {
 public:
  // Reads UTF-8, or UTF-16 with a byte order mark, as PowerShell writes it.
  TextDecoder() = default;
  explicit TextDecoder(Encoding encoding) : encoding_(std::move(encoding)), has_begun_(true) {}

  [[nodiscard]] std::string add(std::string_view bytes, bool is_last);

 private:
  [[nodiscard]] std::string with_line_feeds(std::string text);

  std::optional<Encoding> encoding_;  // nothing for UTF-8
  std::string start_;                 // the first bytes, while they are too few to show a mark
  bool has_begun_ = false;            // the encoding is settled
  bool has_text_ = false;
  bool after_return_ = false;
};

// A whole file through a TextDecoder, without spaces at the ends of its lines.
[[nodiscard]] std::string decode_text(std::string_view bytes);

// The lines of a file that are not blank, each trimmed.
[[nodiscard]] std::vector<std::string> text_lines(std::string_view bytes);

// The first word of a file; empty if there is none.
[[nodiscard]] std::string first_word(std::string_view bytes);

}  // namespace paxledger::os
