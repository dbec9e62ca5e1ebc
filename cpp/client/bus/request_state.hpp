// Reads what has become of requests, for the waits of replies.hpp.
#pragma once

#include "base/async.hpp"
#include "client/transport/client.hpp"

namespace paxledger::client {

// What the groups of a topic have done with one message.
struct RequestState {
  Revision revision;      // of the state that was read
  bool is_kept = false;   // The topic still has the message.
  bool is_taken = false;  // A group has given it to a member, at least once.
  // Each of these is true if it holds in any group.
  bool is_waiting = false;
  bool is_held = false;
  bool is_acknowledged = false;
  std::optional<std::string> error;  // of a dead letter
};

// Returns one state for each number. If `group` is not empty, other groups do not count.
Async<Result<std::vector<RequestState>>> read_request_states(Background& background,
                                                             const std::string& topic,
                                                             const std::string& group,
                                                             const std::vector<Revision>& numbers,
                                                             const CallOptions& call);

}  // namespace paxledger::client
