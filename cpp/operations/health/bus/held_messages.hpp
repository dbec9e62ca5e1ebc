// The messages that the ZeroMQ front of this machine has read, and the cluster has not confirmed.
// The front has their only copy, so a command looks at them before and after it ends that front.
#pragma once

#include <cstdint>
#include <fstream>
#include <functional>

#include "base/result.hpp"
#include "network/config/configuration.hpp"
#include "operations/health/bus/front_report.hpp"

namespace paxledger::health {

// Waits while the front stores what it holds, and returns what the cluster does not take. That is
// nothing for a front that does not answer, so that it can be stopped. Errors: those of `sleep`.
[[nodiscard]] Result<FrontReport::Held> await_stored(const config::Configuration& configuration,
                                                     const std::function<Result<void>()>& sleep);

// Make it before the front is told to end, and ask it afterwards.
class LossCount {
 public:
  explicit LossCount(const config::Configuration& configuration);

  // Call it once. The front's last words count. Without them, as after a kill or on a full disk,
  // its last report does.
  [[nodiscard]] std::uint64_t read();

 private:
  std::ifstream log_;  // kept open, because the next start of a front renames the file
  std::uint64_t held_before_;
};

}  // namespace paxledger::health
