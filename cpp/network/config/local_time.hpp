// What the time zone and the language of this machine say about a time (TZ, LC_TIME).
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

namespace paxledger::config {

// Returns the offset from UTC that the local zone has under this name, around a day since 1970.
// Returns nothing if the zone has other names then, or two offsets for this one.
[[nodiscard]] std::optional<std::chrono::minutes> local_zone_offset(std::string_view lower_name,
                                                                    std::chrono::days day);

// Returns the one second since 1970 at which `date` or `date -u` prints this text here.
[[nodiscard]] std::optional<std::chrono::seconds> parse_output_of_date(std::string_view text);

}  // namespace paxledger::config
