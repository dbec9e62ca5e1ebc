// The signals that end a program which serves until it is told to stop.
#pragma once

#include <pthread.h>

#include <algorithm>
#include <csignal>
#include <utility>

namespace paxledger::cli {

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
  void wait() const {
    int signal = 0;
    sigwait(&signals_, &signal);
  }

  // The first of these signals that has come and was not taken, or 0. Neither waits.
  int arrived() {
    const timespec at_once{};
    if (arrived_ == 0) arrived_ = std::max(::sigtimedwait(&signals_, nullptr, &at_once), 0);
    return arrived_;
  }
  int take() { return arrived() == 0 ? 0 : std::exchange(arrived_, 0); }

 private:
  int arrived_ = 0;
  sigset_t signals_{};
};

}  // namespace paxledger::cli
