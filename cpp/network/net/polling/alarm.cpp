#include "network/net/polling/alarm.hpp"

#include <sys/timerfd.h>

#include <algorithm>
#include <cerrno>

#include "base/try.hpp"
#include "network/net/polling/descriptors.hpp"

namespace paxledger::net {

Result<Alarm> Alarm::create() {
  ASSIGN_OR_RETURN(selector, Selector::create());
  os::Descriptor timer(::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK));
  if (!timer.is_open()) return descriptor_error("cannot create a timer", errno);
  Alarm alarm(std::move(selector), std::move(timer));
  RETURN_IF_ERROR(alarm.watch(alarm.timer_.get()));
  return alarm;
}

void Alarm::set(Duration after) const {
  constexpr Duration kSecond = std::chrono::seconds(1);
  after = std::max(after, Duration(1));  // zero would stop the timer
  itimerspec time{};
  time.it_value.tv_sec = after / kSecond;
  time.it_value.tv_nsec = (after % kSecond).count();
  ::timerfd_settime(timer_.get(), 0, &time, nullptr);
}

void Alarm::cancel() const {
  const itimerspec never{};
  ::timerfd_settime(timer_.get(), 0, &never, nullptr);
}

}  // namespace paxledger::net
