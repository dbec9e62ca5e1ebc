// The rules of a take that do not depend on where the messages are.
#pragma once

#include "core/kv/topics/topic_writer.hpp"

namespace paxledger::kv {

// The error of a dead letter. The text is part of the replicated state, so never reword it.
inline constexpr std::string_view kCrashError = "\"its member stopped without acknowledging it\"";

// Returns the refusal of a take that may give its lease this many further keys, if there is one.
[[nodiscard]] std::optional<CommandResult> refuse_take(WriteTransaction& writes,
                                                       const TopicWriter& topic,
                                                       const GroupKeys& group, LeaseId lease,
                                                       std::size_t further_keys);

// Tells whether all held messages may belong to this same member before a restart. It must then
// wait for them, to keep their order. That is ruled out if their holder has renewed since this
// member joined, and pointless if later messages have overtaken them already. `prefixes` are those
// of the keys that have the leases.
[[nodiscard]] bool may_be_previous_holder(const Tree& tree,
                                          const std::vector<std::string>& prefixes,
                                          const Take::Request& request, Revision cursor_moved);

}  // namespace paxledger::kv
