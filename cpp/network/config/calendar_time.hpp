// Dates and clock times, read with strptime(3) in English, whatever the locale.
//
//   calendar_time := date [ clock ] [ zone ] | clock [ zone ] | the output of `date` or `git log`
//   date          := 2026-02-01 | "today" | "yesterday" | one of the other kTimeLayouts
//   clock         := 12:00 [ :00 [ .123456 ] ] | 12:00 [ :00 ] ( "AM" | "PM" )
//   zone          := offset | name | offset name
//   offset        := +01 | +0100 | +01:00, and only after a clock
//   name          := that of the local zone | one with a single meaning: "Z", "UTC", "CET", …
#pragma once

#include <chrono>
#include <string_view>

#include "base/result.hpp"

namespace paxledger::config {

// Returns the time since 1970. Errors: configuration, with the reason alone.
[[nodiscard]] Result<std::chrono::microseconds> parse_calendar_time(std::string_view text,
                                                                    std::chrono::microseconds now);

// Removes the fraction that follows whole seconds, such as ".25", and returns it. Without a
// fraction, returns the last microsecond of the second.
[[nodiscard]] std::chrono::microseconds take_fraction(std::string_view& text);

}  // namespace paxledger::config
