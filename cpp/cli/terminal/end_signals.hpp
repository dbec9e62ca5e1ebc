// The signals that end a program which serves until it is told to stop.
#pragma once

#include <pthread.h>

#include <csignal>

namespace paxledger::cli {

class EndSignals {
 public:
  // To be called before threads are started: they inherit the mask, so that only wait() sees these
  // signals.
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

 private:
  sigset_t signals_{};
};

}  // namespace paxledger::cli
