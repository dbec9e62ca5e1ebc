// Deletes the messages of a topic, except those that a member holds and dead letters.
//
// One command does a bounded part. The first one, whose `first` is 0, also deletes all delayed
// messages. The client repeats the command from `next` on, up to the revision of its first one. So
// a purge ends, and leaves the messages that were published after it began.
#pragma once

#include "core/kv/topics/topic_writer.hpp"

namespace paxledger::kv {

inline constexpr std::size_t kPurgedGroupsMax = 1000;

struct Purged {
  std::uint64_t count = 0;
  Revision next;  // the first message that the purge has not examined, or 0
};

// Precondition: the topic has at most kPurgedGroupsMax groups.
Purged purge_messages(WriteTransaction& writes, TopicWriter& topic, Revision first, Revision last);

}  // namespace paxledger::kv
