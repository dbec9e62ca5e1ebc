// Turns the first Ctrl-C into a request to stop. A second one ends the program at once.
//
// EndSignals does not fit here: it must block the signal before the client starts its threads, and
// Ctrl-C would then not end a question on the terminal.
#pragma once

#include <atomic>
#include <chrono>
#include <csignal>
#include <stop_token>
#include <thread>

namespace paxledger::cli {

class StopOnInterrupt {
 public:
  explicit StopOnInterrupt(std::stop_source& stop)
      : watcher_([&stop](const std::stop_token& ended) {
          while (!ended.stop_requested() && !has_arrived_)
            std::this_thread::sleep_for(std::chrono::milliseconds(20));
          if (has_arrived_) stop.request_stop();
        }) {
    ::sigaction(SIGINT, nullptr, &before_);
    if (before_.sa_handler == SIG_IGN) return;
    struct sigaction action {};
    action.sa_handler = [](int /*signal*/) { has_arrived_ = true; };
    action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
    ::sigaction(SIGINT, &action, nullptr);
  }
  StopOnInterrupt(const StopOnInterrupt&) = delete;
  StopOnInterrupt& operator=(const StopOnInterrupt&) = delete;
  ~StopOnInterrupt() { ::sigaction(SIGINT, &before_, nullptr); }

 private:
  static inline std::atomic<bool> has_arrived_ = false;
  struct sigaction before_ {};
  std::jthread watcher_;
};

}  // namespace paxledger::cli
