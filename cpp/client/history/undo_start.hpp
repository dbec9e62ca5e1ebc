// Checks the moment that an undo goes back to. A moment can mislead in three ways:
//
//  1. It is in the future. Nothing would be undone.
//  2. It names a whole second in which keys have changed. People mean its start as often as its
//  end.
//  3. A restore was still copying the keys. Those that it copied later would seem to be new.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "client/transport/client.hpp"

namespace paxledger::client {

// Returns a sentence if the time is in the future by the clock of this machine. It begins with
// `name`, such as "--at".
[[nodiscard]] std::optional<std::string> describe_future(std::string_view name,
                                                         const kv::Moment& moment);

// If the moment names a whole second, returns the moment just before that second.
[[nodiscard]] std::optional<kv::Moment> before_named_second(const kv::Moment& moment);
// Returns the refusal because `count` keys changed within that second, between these revisions.
[[nodiscard]] Error ambiguous_second(std::string_view first_key, std::uint64_t count,
                                     Revision before, Revision after);

struct UndoStartQuery {
  kv::KeyRange range;
  kv::Moment since;
  std::optional<std::string> user;
  // Tells whether a change within the named second concerns the undo. Empty: each does. It runs on
  // a thread of the client.
  std::function<bool(const kv::Difference&)> selects;
};

struct UndoStart {
  Revision revision;
  bool has_keys_of_etcd = false;  // The cluster began as a copy of an etcd, so it may have gaps.
};

// Errors: bad_request (1 and 2); pruned, also for a moment within a restore; those of the calls.
void find_undo_start(Client& client, UndoStartQuery query, const CallOptions& call,
                     const Done<UndoStart>& done);

}  // namespace paxledger::client
