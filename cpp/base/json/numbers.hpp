// Reads unsigned numbers from JSON. The library's own conversion does not check the range: 2^32 + 1
// becomes 1, and 1e30 is undefined behaviour.
#pragma once

#include <concepts>
#include <cstdint>
#include <limits>
#include <optional>

namespace paxledger::json {

// Returns nothing unless the value is a number in the range of `Number`. It drops a fraction.
template <std::unsigned_integral Number, class Value>
[[nodiscard]] std::optional<Number> to_unsigned(const Value& value) {
  if (!value.is_number()) return std::nullopt;
  const auto real = value.template get<double>();
  if (real < 0 || (value.is_number_float() && real >= 0x1p64)) return std::nullopt;
  const auto number = value.template get<std::uint64_t>();
  if (number > std::numeric_limits<Number>::max()) return std::nullopt;
  return static_cast<Number>(number);
}

}  // namespace paxledger::json
