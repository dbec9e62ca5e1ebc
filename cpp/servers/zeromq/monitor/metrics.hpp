// The /metrics of a front (docs/reference/http.md).
#pragma once

#include <string>
#include <vector>

#include "client/bus/subscribers.hpp"
#include "servers/zeromq/report/report.hpp"

namespace paxledger::zeromq {

[[nodiscard]] std::string front_metrics(const Report& report);
// Nodes cannot give these metrics, because they need the history.
[[nodiscard]] std::string subscriber_metrics(const std::vector<client::SubscriberStatus>& all);

}  // namespace paxledger::zeromq
