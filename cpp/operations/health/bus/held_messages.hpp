// The messages that the ZeroMQ front of this machine has read, and the cluster has not confirmed.
// The front has their only copy, so a command looks at them before and after it ends that front.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "network/config/configuration.hpp"
#include "operations/health/bus/front_report.hpp"
#include "servers/zeromq/report/last_reports.hpp"

namespace paxledger::health {

// Waits while the front stores what it holds, and returns what the cluster does not take. That is
// nothing for a front that does not answer, so that it can be stopped. Errors: those of `sleep`.
[[nodiscard]] Result<FrontReport::Held> await_stored(const config::Configuration& configuration,
                                                     const std::function<Result<void>()>& sleep);

// The unconfirmed messages that have ended with a front.
struct Losses {
  std::uint64_t messages = 0;
  // A front has left no last report. It may have lost any number, and `messages` has only what it
  // held before it was told to end.
  bool is_uncounted = false;
  std::string warning;  // empty only if it is known that nothing was lost

  [[nodiscard]] bool is_failure() const { return messages > 0 || is_uncounted; }
};

// Make it before the front is told to end, and ask it afterwards.
class LossCount {
 public:
  explicit LossCount(const config::Configuration& configuration);

  // Call it once, with the processes of the fronts that have ended since.
  [[nodiscard]] Losses read(const std::vector<pid_t>& ended);

 private:
  std::filesystem::path log_;
  zeromq::LastReports last_reports_;
  FrontReport before_;
};

}  // namespace paxledger::health
