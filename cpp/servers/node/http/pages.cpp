#include "servers/node/http/pages.hpp"

#include "servers/node/clock.hpp"

namespace paxledger::node {

Result<std::string> StatusPages::operator()(net::StatusPage page) {
  const std::optional<Report>& report = current_report();
  if (!report) return Error{ErrorCode::timeout, "the event loop does not respond"};
  if (page == net::StatusPage::status) return status_json(*report) + "\n";
  if (page == net::StatusPage::metrics) return metrics_text(*report);
  if (page == net::StatusPage::readyz) {
    if (const auto reason = not_ready_because(*report)) return Error{ErrorCode::io, *reason};
  }
  return std::string("ok\n");
}

// Reuses a report for a tenth of the time that it took: long enough for all requests that waited
// meanwhile, but too short to hide a later change from its caller.
const std::optional<Report>& StatusPages::current_report() {
  const Instant asked = monotonic_now();
  if (asked >= report_until_) {
    report_ = ask_();
    const Instant answered = monotonic_now();
    report_until_ = answered + (answered - asked) / 10;
  }
  return report_;
}

}  // namespace paxledger::node
