// The steady clock, and a wait that a stop ends.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <stop_token>

#include "base/time.hpp"

namespace paxledger::mirror {

using SteadyClock = std::chrono::steady_clock;

// Returns false if a stop was requested.
inline bool pause(Duration duration, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, duration, [] { return false; });
  return !stop.stop_requested();
}

}  // namespace paxledger::mirror
