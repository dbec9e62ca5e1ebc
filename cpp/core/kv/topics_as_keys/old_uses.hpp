// Recognizes what only works while messages are keys. From cluster version 6 on, such a read would
// find nothing, and its client would miss messages without an error.
#pragma once

#include <string_view>

#include "base/result.hpp"
#include "core/kv/changes/change_page.hpp"
#include "core/kv/commands/operations.hpp"

namespace paxledger::kv::as_keys {

// Returns the topic if all these keys are below its `message/`, and otherwise "".
[[nodiscard]] std::string_view topic_of_messages(Keys keys);
// Returns a topic whose keys `message/` the operation reads in that way, or "".
[[nodiscard]] std::string_view topic_read_by(const Operation& operation);
// Returns a topic whose key `published` is in the range, or would be at version 6; or "".
[[nodiscard]] std::string_view topic_within(const KeyRange& range, const TopicIndex& topics);
// Returns a topic whose key `published` the page puts, or "".
[[nodiscard]] std::string_view topic_published_in(const ChangePage& page);

// Returns the error for a client that reads this topic as keys. Clients of 0.6.0 do not retry it.
[[nodiscard]] Error too_old_for(std::string_view topic);

}  // namespace paxledger::kv::as_keys
