// Lets the thread of the HTTP server get a Report, which only the event loop can make.
#pragma once

#include <atomic>
#include <optional>

#include "servers/node/events.hpp"
#include "servers/node/http/report.hpp"

namespace paxledger::node {

// A request that timed out stays in the mailbox until the event loop takes it. So their number is
// limited, or they would fill the mailbox of a stalled loop.
class ReportRequests {
 public:
  // Waits up to a second. Returns nothing if the event loop is too busy, or stops.
  [[nodiscard]] std::optional<Report> ask(EventMailbox& events);

  // The event loop calls these two. After close(), ask() returns at once.
  void answer(ReportWanted& request, Report report);
  void close() { waiting_ = kWaitingMax; }

 private:
  static constexpr int kWaitingMax = 16;

  std::atomic<int> waiting_ = 0;
};

}  // namespace paxledger::node
