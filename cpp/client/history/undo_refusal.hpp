// The reasons not to write the plan of an undo, because its result would not be what was asked.
//
// They become Undo::refusal, so that a dry run still shows the plan. Each bad_request names the way
// to insist.
#pragma once

#include <optional>
#include <span>

#include "client/history/diff_filter.hpp"
#include "client/history/undo.hpp"

namespace paxledger::client {

// Refuses a pattern that matches none of the differences, since a mistyped one protects nothing.
[[nodiscard]] std::optional<Error> refusal_of_patterns(const DiffFilter& filter,
                                                       std::span<const kv::Difference> differences);

// Refuses objects of Kubernetes, and keys that are left alone, unless the query allows them.
[[nodiscard]] std::optional<Error> refusal_of_plan(const recipes::UndoPlan& plan,
                                                   const UndoQuery& query);

// Refuses an empty plan for a user with not_found, since a mistyped name would pass for success.
[[nodiscard]] std::optional<Error> refusal_of_user(const recipes::UndoPlan& plan,
                                                   const UndoQuery& query);

// Returns the refusal of a backup that has none of the selected keys.
[[nodiscard]] Error refusal_of_empty_backup(const UndoQuery& query);

}  // namespace paxledger::client
