// Locks, and elections: locks whose holder tells who it is. Precondition of all:
// recipes::check_name() accepts the name.
#pragma once

#include "client/coordination/hold.hpp"
#include "client/coordination/watch.hpp"
#include "client/keys/writes.hpp"

namespace paxledger::client {

// As Hold::run(). Others see `value`; by default own_name().
void acquire(Hold& hold, std::string_view name, std::optional<std::string_view> value,
             std::uint64_t ttl_ms, std::optional<Duration> patience, Client::Callback done);

// The entry of the holder, or not_found.
void read_leader(Client& client, std::string_view name, const CallOptions& call,
                 const Client::Callback& done);
// A watch whose whole batches are one change each: the entry of the holder, and then of each later
// one; a delete while there is none.
[[nodiscard]] WatchQuery leaders_of(std::string_view name);

// Holds while a lock or a message is held.
[[nodiscard]] Guard guard_of(const recipes::Claim& claim);
// The same of the key of a lock alone; nothing for other keys.
[[nodiscard]] std::optional<Guard> guard_of_key(const std::string& key);

}  // namespace paxledger::client
