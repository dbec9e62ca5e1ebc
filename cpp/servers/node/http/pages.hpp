// Makes the pages that the StatusServer of a node serves (docs/reference/http.md).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/result.hpp"
#include "base/time.hpp"
#include "network/net/status/status_server.hpp"
#include "servers/node/http/report.hpp"

namespace paxledger::node {

// A net::StatusServer::Render. Concurrent requests share one report, so a slow event loop delays
// them only once.
class StatusPages {
 public:
  // If the event loop does not answer, this must return nothing, well within the server's timeout.
  using Ask = std::function<std::optional<Report>()>;

  explicit StatusPages(Ask ask) : ask_(std::move(ask)) {}

  [[nodiscard]] Result<std::string> operator()(net::StatusPage page);

 private:
  const std::optional<Report>& current_report();

  Ask ask_;
  std::optional<Report> report_;
  Instant report_until_;
};

}  // namespace paxledger::node
