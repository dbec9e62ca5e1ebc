#include "servers/node/http/report_requests.hpp"

#include <chrono>
#include <future>
#include <utility>

namespace paxledger::node {

std::optional<Report> ReportRequests::ask(EventMailbox& events) {
  ReportWanted wanted;
  auto future = wanted.answer.get_future();
  if (waiting_.fetch_add(1) >= kWaitingMax || !events.push(std::move(wanted))) {
    --waiting_;
    return std::nullopt;
  }
  if (future.wait_for(std::chrono::seconds(1)) != std::future_status::ready) return std::nullopt;
  try {
    return future.get();
  } catch (const std::future_error&) {
    return std::nullopt;  // The node stops, and has dropped the request.
  }
}

void ReportRequests::answer(ReportWanted& request, Report report) {
  --waiting_;
  request.answer.set_value(std::move(report));
}

}  // namespace paxledger::node
