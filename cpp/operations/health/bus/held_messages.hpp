// The messages that the ZeroMQ front of this machine has read, and the cluster has not confirmed.
#pragma once

#include <filesystem>
#include <functional>

#include "base/result.hpp"
#include "base/time.hpp"
#include "operations/health/bus/front_report.hpp"

namespace paxledger::health {

// How long a command waits for a front that stores messages.
struct StoringLimits {
  Duration standstill;  // without any progress
  Duration total;       // A cluster that takes only a trickle must not hold a command for ever.
};

// Waits while the front at this socket stores what it holds, and returns what the cluster does not
// take. That is nothing for a front that does not answer, so that it can be stopped. Errors: those
// of `sleep`.
[[nodiscard]] Result<FrontReport::Held> await_stored(const std::filesystem::path& socket_file,
                                                     const StoringLimits& limits,
                                                     const std::function<Result<void>()>& sleep);

}  // namespace paxledger::health
