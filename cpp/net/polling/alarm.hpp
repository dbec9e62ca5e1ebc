// One descriptor for a timer and for other descriptors.
#pragma once

#include <utility>

#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::net {

// descriptor() is readable while the time is up or a watched descriptor is readable. It lets an
// object with timers and changing sockets show one item to a Poller.
class Alarm {
 public:
  // Errors: io.
  static Result<Alarm> create();

  Alarm(Alarm&& other) noexcept
      : epoll_(std::exchange(other.epoll_, -1)), timer_(std::exchange(other.timer_, -1)) {}
  Alarm& operator=(Alarm&& other) noexcept {
    std::swap(epoll_, other.epoll_);
    std::swap(timer_, other.timer_);
    return *this;
  }
  Alarm(const Alarm&) = delete;
  Alarm& operator=(const Alarm&) = delete;
  ~Alarm();

  // Replaces the earlier time, also if that is up.
  void set(Duration after) const;

  // Errors: io.
  Result<void> watch(int descriptor) const;
  void forget(int descriptor) const;

  [[nodiscard]] int descriptor() const { return epoll_; }

 private:
  Alarm() = default;

  int epoll_ = -1;
  int timer_ = -1;
};

}  // namespace paxledger::net
