// Keeps systemd waiting for a node that reads much data, but not for one that hangs.
#pragma once

#include <thread>

#include "base/watchdog/watchdog.hpp"

namespace paxledger::node {

// While it exists, each second in which the creating thread makes progress extends the timeout.
class StartProgress {
 public:
  StartProgress();

 private:
  void report(const std::stop_token& ended) const;

  watchdog::WatchedThread starter_{"start"};
  std::jthread reporter_;
};

}  // namespace paxledger::node
