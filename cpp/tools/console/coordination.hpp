// What the page shows of leases, locks and topics, and how its list of keys follows changes.
#pragma once

#include <string>

#include "client/transport/client.hpp"
#include "tools/console/event_log.hpp"

namespace paxledger::console {

// {leases, locks, topics, subscribers}, each with the first few of those whose names begin with
// `prefix`. `history` is that setting, if it is a duration.
[[nodiscard]] Result<Json> coordination_json(client::Client& db, const std::string& prefix,
                                             std::optional<Duration> history);

// {changed, revision}: waits a little for a change above `after`; without it, says where "now" is.
[[nodiscard]] Result<Json> await_changes(client::Client& db, const kv::KeyRange& range,
                                         std::optional<Revision> after);

}  // namespace paxledger::console
