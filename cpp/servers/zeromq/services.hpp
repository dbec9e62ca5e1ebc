// What all parts of one front share. It outlives them.
#pragma once

#include "client/transport/client.hpp"
#include "servers/zeromq/callbacks.hpp"
#include "servers/zeromq/logic/backlog.hpp"
#include "servers/zeromq/logic/timeline.hpp"
#include "servers/zeromq/sockets/large_inputs.hpp"

namespace paxledger::zeromq {

// The locks and held messages of a killed front are free again after this time.
inline constexpr std::uint64_t kLeaseTtlMs = 3000;

struct Services {
  net::Loop& loop;
  client::Client& client;
  BacklogSum backlogs;
  LargeInputs large_inputs;
  Timeline timeline;
  Errands errands;
  Instant heard_at;  // when the cluster last showed that it has a majority
};

}  // namespace paxledger::zeromq
