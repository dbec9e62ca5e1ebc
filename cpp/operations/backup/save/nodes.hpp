// The nodes that a backup asks.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "client/transport/client.hpp"
#include "operations/health/node_report.hpp"

namespace paxledger::backup {

// All lists have one element for each endpoint of the client, in its order.
struct Nodes {
  client::Client& client;
  std::vector<std::string> names;  // Messages call the nodes by these, such as "node 3".
  Duration status_timeout = std::chrono::seconds(1);

  // Sends an admin request to all nodes at the same time.
  [[nodiscard]] std::vector<client::Outcome> ask_all(std::string_view action,
                                                     Duration timeout) const;
  [[nodiscard]] std::vector<health::NodeReport> read_status() const;
};

}  // namespace paxledger::backup
