// The arithmetic of increments. A number is a signed one of 64 bits, as decimal text.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kLongestNumber = "-9223372036854775808";

// Accepts only what std::to_string() writes, so each number has one text.
[[nodiscard]] inline std::optional<std::int64_t> parse_number(std::string_view text) {
  const std::string_view digits = text.substr(0, kLongestNumber.size());
  std::int64_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (std::to_string(number) != text) return std::nullopt;
  return number;
}

struct Sum {
  std::string value;
  Reason refusal = Reason::none;

  [[nodiscard]] static Sum of(std::string_view text, std::int64_t amount) {
    const auto number = parse_number(text);
    if (!number) return {.refusal = Reason::not_a_number};
    std::int64_t sum = 0;
    if (__builtin_add_overflow(*number, amount, &sum))
      return {.refusal = Reason::number_out_of_range};
    return {std::to_string(sum)};
  }
};

}  // namespace paxledger::kv
