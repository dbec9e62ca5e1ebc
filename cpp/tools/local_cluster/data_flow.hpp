// Whether data gets through between the nodes. A heartbeat proves only that small packets arrive,
// so each node also reports the peers for which its data gets no answer (`holdup` in /status).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "tools/local_cluster/node_report.hpp"

namespace paxledger::local_cluster {

// Tells whether `sender` says that its large packets do not reach `receiver`.
[[nodiscard]] bool loses_data_to(const client::NodeStatus& sender, std::uint32_t receiver);

// Returns a text for each node with links that lose large packets. A link is listed once, under the
// end that has more such links, or else under the follower that has fewer blocks.
[[nodiscard]] std::map<std::uint32_t, std::string> lossy_links(const NodeReports& reports,
                                                               std::uint32_t leader);

// Returns how long the leader's writes have waited and for what, or nothing if they do not wait
// long.
[[nodiscard]] std::optional<std::string> why_writes_wait(const client::NodeStatus& leader);

// Returns a text if this node leads, and its data reaches too few voters to spare one of them.
[[nodiscard]] std::optional<std::string> restart_warning(const client::NodeStatus& node);

}  // namespace paxledger::local_cluster
