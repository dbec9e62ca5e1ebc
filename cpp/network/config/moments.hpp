// Times as people and their tools write them (docs/guide/command-line.md#times-and-durations).
//
//   moment := revision | time
//   time   := "now" | duration [ "ago" ] | "-" duration | "@" seconds | calendar_time
//
// calendar_time.hpp has the forms of a calendar time.
// A time without a zone is refused unless this machine is on UTC, since people mean local time by
// it, and servers UTC. One with whole seconds is the end of that second, so that it includes the
// changes that `history` shows with it. A time before 1970 is 0.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

#include "base/ids.hpp"
#include "base/os/wall_clock.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "core/kv/changes/moment.hpp"

namespace paxledger::config {

// Tells whether the text is a duration with a unit and without "ago", such as 1h.
[[nodiscard]] bool is_bare_duration(std::string_view text);

// Errors of both: configuration, as `found "TEXT"`, then what is expected, then the reason.
[[nodiscard]] Result<Timestamp> parse_time(
    std::string_view text,
    std::chrono::system_clock::time_point now = os::to_time_point(os::wall_now()));
[[nodiscard]] Result<kv::Moment> parse_moment(std::string_view text);

}  // namespace paxledger::config
