// What reads find out about a topic whose messages are keys (writer.hpp).
#pragma once

#include "core/kv/topics/topic_list.hpp"

namespace paxledger::kv::as_keys {

[[nodiscard]] bool has_messages(const Tree& tree, const TopicKeys& topic);
[[nodiscard]] GroupStatus group_status(const Tree& tree, const GroupKeys& group, Revision cursor);

// A key `time/…` has the wall-clock time of a message, and of those up to a second after it. The
// newest sorts first.
[[nodiscard]] std::string time_prefix(const TopicKeys& topic);
[[nodiscard]] std::string time_key(const TopicKeys& topic, Revision message);
[[nodiscard]] std::optional<Entry> time_mark_of(const Tree& tree, const TopicKeys& topic,
                                                Revision message);

}  // namespace paxledger::kv::as_keys
