// What the page shows of the past, and its undo.
#pragma once

#include "client/history/undo.hpp"
#include "tools/console/event_log.hpp"
#include "undo/destination.hpp"
#include "undo/value_diff/value_diff.hpp"

namespace paxledger::console {

// {revision} of a time in milliseconds. For a plan, a time before a mirror began is no error:
// it gives a revision of that time, which the plan then explains. A time within an outage adds a
// "warning", and one among the revisions from before the mirror's start is refused.
[[nodiscard]] Result<Json> revision_json(client::Client& db, std::uint64_t time_ms,
                                         bool is_for_plan);
// Adds "time_unknown" to the changes that a mirror has only copied. Precondition: each has a
// "revision", and the newest comes first.
void mark_unknown_times(client::Client& db, Json& changes);
// {oldest, now}: the times of the first block that a node keeps, and of this machine.
[[nodiscard]] Result<Json> kept_time_json(client::Client& db);

// Returns [mark, text] for each line.
[[nodiscard]] Json lines_json(const std::vector<value_diff::Line>& diff, std::size_t lines_max);
// The difference of two values as [mark, text] for each line. Secrets are hidden.
[[nodiscard]] Json lines_json(std::string_view key, std::optional<std::string_view> before,
                              std::optional<std::string_view> after, std::size_t lines_max);

// {since, until, steps, count, changes, left_alone_count, left_alone}, with the first few of each.
[[nodiscard]] Result<Json> plan_json(client::Client& db, const client::UndoQuery& query);
// {revision, count}.
[[nodiscard]] Result<Json> carry_out_undo(const undo::Destination::Setup& setup,
                                          const client::UndoQuery& query);

}  // namespace paxledger::console
