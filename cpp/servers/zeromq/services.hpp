// What all parts of one front share. It outlives them.
#pragma once

#include <set>

#include "client/transport/client.hpp"
#include "servers/zeromq/callbacks.hpp"
#include "servers/zeromq/logic/backlog.hpp"
#include "servers/zeromq/logic/reader_memory.hpp"
#include "servers/zeromq/logic/timeline.hpp"
#include "servers/zeromq/sockets/large_inputs.hpp"
#include "servers/zeromq/sockets/lost_links.hpp"

namespace paxledger::zeromq {

// The locks and held messages of a killed front are free again after this time.
inline constexpr std::uint64_t kLeaseTtlMs = 3000;

class Journal;
class JournalRoot;

struct Services {
  net::Loop& loop;
  client::Client& client;
  JournalRoot& journals;
  BacklogSum journal_room;  // the unconfirmed messages, on the disk
  BacklogSum window_room{.limit = std::uint64_t{32} << 20};  // the first of them, in memory
  std::vector<const Journal*> adopted_journals;              // the oldest first
  LargeInputs large_inputs;
  LostLinks lost_links{loop};
  ReaderMemory reader_memory;
  Timeline timeline;
  Errands errands;
  Instant heard_at;  // when the cluster last showed that it has a majority
  // The topic of each entry with `side: workers`.
  std::multiset<std::string> worker_topics;
};

}  // namespace paxledger::zeromq
