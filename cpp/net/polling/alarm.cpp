#include "net/polling/alarm.hpp"

#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "base/try.hpp"

namespace paxledger::net {
namespace {

Error alarm_error() {
  return Error{ErrorCode::io, "cannot watch a connection: " +
                                  std::error_code(errno, std::generic_category()).message()};
}

}  // namespace

Result<Alarm> Alarm::create() {
  Alarm alarm;
  alarm.epoll_ = ::epoll_create1(EPOLL_CLOEXEC);
  if (alarm.epoll_ < 0) return alarm_error();
  alarm.timer_ = ::timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
  if (alarm.timer_ < 0) return alarm_error();
  RETURN_IF_ERROR(alarm.watch(alarm.timer_));
  return alarm;
}

Alarm::~Alarm() {
  if (epoll_ >= 0) ::close(epoll_);
  if (timer_ >= 0) ::close(timer_);
}

void Alarm::set(Duration after) const {
  constexpr Duration kSecond = std::chrono::seconds(1);
  after = std::max(after, Duration(1));  // zero would stop the timer
  itimerspec time{};
  time.it_value.tv_sec = after / kSecond;
  time.it_value.tv_nsec = (after % kSecond).count();
  ::timerfd_settime(timer_, 0, &time, nullptr);
}

Result<void> Alarm::watch(int descriptor) const {
  epoll_event event{};
  event.events = EPOLLIN;
  if (::epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &event) != 0) return alarm_error();
  return {};
}

void Alarm::forget(int descriptor) const {
  ::epoll_ctl(epoll_, EPOLL_CTL_DEL, descriptor, nullptr);
}

}  // namespace paxledger::net
