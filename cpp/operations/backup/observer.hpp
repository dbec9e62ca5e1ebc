// How a caller follows a backup or a restore. This module prints nothing.
#pragma once

#include <functional>
#include <stop_token>
#include <string>

#include "base/result.hpp"

namespace paxledger::backup {

struct Observer {
  // Gets a line that the user should read, such as "warning: the backup ends earlier".
  std::function<void(const std::string&)> note = [](const std::string&) {};
  // Gets the present step, which replaces the one before. A thread of the client may call it.
  std::function<void(const std::string&)> progress = [](const std::string&) {};
  // Cancels the reading or the writing of a backup. To end a request that is under way as well,
  // close the client afterwards.
  std::stop_token stop;

  // Errors: shutting_down.
  [[nodiscard]] Result<void> check_not_cancelled() const {
    if (!stop.stop_requested()) return {};
    return Error{ErrorCode::shutting_down, "the backup was cancelled"};
  }
};

}  // namespace paxledger::backup
