#include "servers/node/start_progress.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>

#include "network/net/service_manager.hpp"

namespace paxledger::node {

StartProgress::StartProgress() {
  if (!net::has_service_manager()) return;
  reporter_ = std::jthread([this](const std::stop_token& ended) { report(ended); });
}

void StartProgress::report(const std::stop_token& ended) const {
  constexpr std::chrono::seconds kInterval{1};
  constexpr std::chrono::minutes kExtension{5};
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any timer;
  while (!timer.wait_for(lock, ended, kInterval, [&] { return ended.stop_requested(); })) {
    // The starter counts as idle while it waits for another thread, which may be the one to hang.
    if (std::ranges::any_of(watchdog::threads(), &watchdog::ThreadState::is_stalled)) continue;
    if (starter_.state().wait < 2 * kInterval) net::extend_start_timeout(kExtension);
  }
}

}  // namespace paxledger::node
