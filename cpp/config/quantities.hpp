// Durations and sizes as people write them in cluster.yaml and on the command line.
//
//   duration := { number unit }+ unit := "us" | "ms" | "s" | "min" | "h" | "d"
//   size     := number [ unit ]  unit := "B" | "KiB" | "MiB" | "GiB" | "TiB"
//                                     | "kB" | "MB" | "GB" | "TB"
//   number   := digits [ "." digits ]
//
// A size without a unit counts bytes; a duration other than 0 needs its unit. Spaces may stand
// between number and unit. Units may be in any case, and in usual spellings: 5m, 2 days, 64Mi.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::config {

// Errors: configuration, as `found "TEXT"`, then `expected`, then the reason.
[[nodiscard]] Result<Duration> parse_duration(
    std::string_view text,
    std::string_view expected = ", expected a duration such as 50ms, 1s or 2min");
[[nodiscard]] Result<std::uint64_t> parse_size(
    std::string_view text,
    std::string_view expected = ", expected a size such as 4KiB, 64MiB or 10MB");

// "50ms", "1s", "2min": the largest unit that gives a whole number.
[[nodiscard]] std::string format_duration(Duration duration);
// "64MiB", "10000B": the largest binary unit that gives a whole number.
[[nodiscard]] std::string format_size(std::uint64_t bytes);

}  // namespace paxledger::config
