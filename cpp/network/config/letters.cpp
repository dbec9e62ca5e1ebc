#include "network/config/letters.hpp"

#include <utf8proc.h>

#include <algorithm>

#include "base/bytes.hpp"
#include "base/utf8.hpp"

namespace paxledger::config {

std::size_t letter_bytes(std::string_view text) {
  if (text.empty()) return 0;
  const auto [bytes, code_point] = first_character(text);
  if (!code_point) return 0;
  const auto& property = *utf8proc_get_property(static_cast<utf8proc_int32_t>(*code_point));
  // The categories of letters and those of marks have consecutive numbers.
  const bool is_letter =
      property.category >= UTF8PROC_CATEGORY_LU && property.category <= UTF8PROC_CATEGORY_ME;
  const bool is_other_digit = property.category == UTF8PROC_CATEGORY_ND && bytes.size() > 1;
  return (is_letter || is_other_digit) && property.ignorable == 0 ? bytes.size() : 0;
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
