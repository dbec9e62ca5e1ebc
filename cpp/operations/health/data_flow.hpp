// Whether data gets through between the nodes. A heartbeat proves only that small packets arrive,
// so each node also reports the peers for which its data gets no answer (`holdup` in /status).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "operations/health/node_report.hpp"

namespace paxledger::health {

// Tells whether `sender` says that its large packets do not reach `receiver`.
[[nodiscard]] bool loses_data_to(const client::NodeStatus& sender, std::uint32_t receiver);

// Returns nodes with links that lose large packets, each with a text, and those with the most such
// links first. A link is listed under the end that has more of them, and under both in a tie.
[[nodiscard]] std::vector<std::pair<std::uint32_t, std::string>> lossy_links(
    const NodeReports& reports);

// Returns how long the leader's writes have waited and for what, or nothing if they do not wait
// long.
[[nodiscard]] std::optional<std::string> why_writes_wait(const client::NodeStatus& leader);

}  // namespace paxledger::health
