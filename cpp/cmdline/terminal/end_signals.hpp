// The signals that end a program which serves until it is told to stop.
#pragma once

#include <pthread.h>

#include <algorithm>
#include <csignal>
#include <initializer_list>
#include <utility>

namespace paxledger::terminal {

class EndSignals {
 public:
  // To be called before threads are started: they inherit the mask, so that only this class sees
  // these signals.
  EndSignals() {
    sigemptyset(&signals_);
    sigaddset(&signals_, SIGINT);
    sigaddset(&signals_, SIGTERM);
    ::pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
  }
  // Uses `signals`, except those that the caller ignores, as nohup(1) and `&` in a script do.
  EndSignals(std::initializer_list<int> signals) {
    sigemptyset(&signals_);
    for (const int signal : signals) {
      struct sigaction action {};
      ::sigaction(signal, nullptr, &action);
      if (action.sa_handler != SIG_IGN) sigaddset(&signals_, signal);
    }
    ::pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
  }
  void wait() const {
    int signal = 0;
    sigwait(&signals_, &signal);
  }

  // The first of these signals that has come and was not taken, or 0. Neither waits.
  int arrived() {
    const timespec at_once{};
    if (arrived_ == 0) arrived_ = std::max(::sigtimedwait(&signals_, &info_, &at_once), 0);
    return arrived_;
  }
  int take() { return arrived() == 0 ? 0 : std::exchange(arrived_, 0); }
  // Whether a terminal sent the last signal that arrived, and not a process.
  [[nodiscard]] bool is_from_terminal() const { return info_.si_code == SI_KERNEL; }

 private:
  siginfo_t info_{};
  int arrived_ = 0;
  sigset_t signals_{};
};

}  // namespace paxledger::terminal
