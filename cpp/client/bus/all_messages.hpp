// The start that users call `since` "all".
#pragma once

#include <string_view>

#include "base/result.hpp"
#include "core/kv/changes/moment.hpp"

namespace paxledger::client {

inline constexpr std::string_view kSinceAllText = "all";

// A reader that begins here gets all messages that are left: those of the history, and before them
// the older ones that the topic keeps. No text of a moment has both a revision and a time.
inline constexpr kv::Moment kSinceAll{Revision(0), Timestamp(0)};

// Adds to a `pruned` error how to get what is left.
[[nodiscard]] inline Error with_way_to_the_rest(Error error) {
  if (error.code == ErrorCode::pruned)
    error.message += R"(; --since all, or since="all", gives the messages that are left)";
  return error;
}

}  // namespace paxledger::client
