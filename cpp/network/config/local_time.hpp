// What the time zone of this machine says about a time (TZ).
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

namespace paxledger::config {

// Returns the offset from UTC that the local zone has under this name, around a day since 1970.
// Returns nothing if the zone has other names then, or two offsets for this one.
[[nodiscard]] std::optional<std::chrono::minutes> local_zone_offset(std::string_view lower_name,
                                                                    std::chrono::days day);

// Tells whether the local zone is UTC all year round, at a time since 1970.
[[nodiscard]] bool is_local_zone_utc(std::chrono::seconds around);

// Returns the offset from UTC while the local clock shows this, counted from 1970-01-01 00:00.
[[nodiscard]] std::chrono::minutes offset_of_local_clock(std::chrono::seconds shown);

}  // namespace paxledger::config
