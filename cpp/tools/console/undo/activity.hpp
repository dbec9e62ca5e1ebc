// The chart of changes, and their bursts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/transport/client.hpp"
#include "tools/console/event_log.hpp"

namespace paxledger::console {

struct ActivityPeriod {
  std::uint64_t span_ms = 0;
  std::optional<std::uint64_t> to_ms;  // nothing: now
};

// Answers the command "activity". It reads backwards for some seconds at most, and says how far it
// came. `namespace_name` selects a namespace of Kubernetes, unless it is empty.
[[nodiscard]] Result<Json> activity_json(client::Client& db, const std::string& prefix,
                                         const std::string& namespace_name,
                                         const ActivityPeriod& period);

}  // namespace paxledger::console
