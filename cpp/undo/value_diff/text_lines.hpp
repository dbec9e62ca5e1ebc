// The lines in which a value is shown.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "undo/value_diff/document.hpp"

namespace paxledger::value_diff {

// Two lines are equal if `shown` and `unshown` are.
struct TextLine {
  std::string shown;       // safe to print
  std::string unshown;     // what `shown` stands for, such as a secret; never printed
  bool has_comma = false;  // of JSON, where a new member must not change the line before it

  [[nodiscard]] std::string text() const { return has_comma ? shown + "," : shown; }
};

// Beyond kLinesMax, one last line stands for the rest.
using TextLines = std::vector<TextLine>;
inline constexpr std::size_t kLinesMax = 100'000;

[[nodiscard]] TextLines lines_of_text(std::string_view text);
[[nodiscard]] TextLines lines_of_json(const Node& root);
[[nodiscard]] TextLines lines_of_yaml(const Node& root);

// UTF-8 without a zero byte.
[[nodiscard]] bool is_text(std::string_view bytes);

// "(gzip data, 1.2 KiB)". A few bytes of no known format are shown, escaped.
[[nodiscard]] std::string describe_binary(std::string_view bytes);

}  // namespace paxledger::value_diff
