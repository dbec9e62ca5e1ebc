// Locks and elections. An election is a lock whose holder, the leader, tells who it is.
// core/recipes/lock.hpp has the algorithm, and hold.hpp runs it.
//
// All functions expect a name that recipes::check_name() accepts.
#pragma once

#include "client/coordination/hold.hpp"
#include "client/coordination/watch.hpp"
#include "client/keys/writes.hpp"

namespace paxledger::client {

// Waits for a lock, and ends as Hold::run() does. Others see `value`, by default own_name().
void acquire(Hold& hold, std::string_view name, std::optional<std::string_view> value,
             std::uint64_t ttl_ms, std::optional<Duration> max_wait, Client::Callback done);

// Releases a lock that was acquired or a lease that was granted, as Hold::release() does. If it was
// lost before, the outcome has Reason::lock_lost. Call it once; to wait again after an outage, use
// Hold::release().
void release_held(Hold& hold, const Client::Callback& done);

// Reads the entry of the holder. The code is not_found if the lock is free.
void read_leader(Client& client, std::string_view name, const CallOptions& call,
                 const Client::Callback& done);
// Returns the query of a watch that follows the holder. Each whole batch is one change: the entry
// of the new holder, or a delete if there is none.
[[nodiscard]] WatchQuery leaders_of(std::string_view name);

// Returns a guard (a fencing token) that lets a write pass only while the lock or message is held.
// Prefer Hold::guard(), which also knows whether the program has settled a message.
[[nodiscard]] Guard guard_of(const recipes::Claim& claim);
// Returns the guard for the key of a lock, or nothing if the key belongs to no lock.
[[nodiscard]] std::optional<Guard> guard_of_key(const std::string& key);

}  // namespace paxledger::client
