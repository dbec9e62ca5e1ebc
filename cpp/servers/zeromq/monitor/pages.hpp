// The report of a front as /status and /metrics show it (docs/reference/http.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/bus/subscribers.hpp"
#include "servers/zeromq/report.hpp"

namespace paxledger::zeromq {

// A report, with what only its Monitor knows.
struct DatedReport {
  // Seconds since the last event of each kind, if there was one.
  struct EntryAges {
    std::optional<double> refused_message_s;
    std::optional<double> refused_peer_s;
    std::optional<double> gap_s;
  };

  Report report;
  std::vector<EntryAges> ages;  // one for each entry
  double uptime_s = 0;
  double age_s = 0;  // of `report`
  bool is_stalled = false;
};

[[nodiscard]] std::string status_page(const DatedReport& dated);
[[nodiscard]] std::string metrics_page(const DatedReport& dated);
// Nodes cannot give these metrics, because they need the history.
[[nodiscard]] std::string subscriber_metrics(const std::vector<client::SubscriberStatus>& all);

}  // namespace paxledger::zeromq
