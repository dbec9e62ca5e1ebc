// Durations and sizes as people write them in cluster.yaml and on the command line.
//
//   duration := { number unit }+ unit := "us" | "ms" | "s" | "min" | "h" | "d" | "w"
//   size     := number [ unit ]  unit := "B" | "KiB" | "MiB" | "GiB" | "TiB"
//                                     | "kB" | "MB" | "GB" | "TB"
//   number   := digits [ "." digits ]
//
// A size without a unit counts bytes; a duration other than 0 needs its unit. Spaces may stand
// between number and unit. Units may be in any case, and in usual spellings: 5m, 2 days, 64Mi.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::config {

// Nothing unless all of `text` is a whole number that fits.
template <class Number>
[[nodiscard]] std::optional<Number> parse_decimal(std::string_view text) {
  Number number = 0;
  const char* const last = text.data() + text.size();
  const auto [end, error] = std::from_chars(text.data(), last, number);
  return error == std::errc() && end == last ? std::optional(number) : std::nullopt;
}

// Errors: configuration, as `found "TEXT"`, then `expected`, then the reason.
[[nodiscard]] Result<Duration> parse_duration(
    std::string_view text,
    std::string_view expected = ", expected a duration such as 50ms, 1s or 2min");
// The same, but a number alone counts seconds. Not for settings that people think of in
// milliseconds.
[[nodiscard]] Result<Duration> parse_duration_or_seconds(std::string_view text);
[[nodiscard]] Result<std::uint64_t> parse_size(
    std::string_view text,
    std::string_view expected = ", expected a size such as 4KiB, 64MiB or 10MB");

// "50ms", "1s", "2min": the largest unit that gives a whole number.
[[nodiscard]] std::string format_duration(Duration duration);
// "64MiB", "10000B": the largest binary unit that gives a whole number.
[[nodiscard]] std::string format_size(std::uint64_t bytes);

}  // namespace paxledger::config
