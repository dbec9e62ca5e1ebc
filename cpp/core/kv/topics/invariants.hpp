// Checks what the commands for topics keep true of a topic's keys:
//
//  1. A message is at most one of open, delayed, dead and in a range, for each group. It is then
//     not above the cursor.
//  2. A held message has a lease that exists, and is neither delayed nor dead.
//  3. Each delayed message of a group is in the index `retry/`.
//  4. While anything waits for a time, the topic has a timer.
//  5. A run list has its key `published`, and its summary fits its runs.
#pragma once

#include "core/kv/topics/keys.hpp"

namespace paxledger::kv {

// Tests call this after each command. A node must not: users may write these keys directly.
void check_invariants(const Tree& tree, const TopicKeys& topic);

}  // namespace paxledger::kv
