#include "servers/etcd/server/loop.hpp"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "base/invariant.hpp"

namespace paxledger::etcd {
namespace {

// Deferred functions may defer others. Beyond this many rounds they wait for the next turn.
constexpr int kDeferRoundsMax = 16;

Instant read_clock() {
  return Instant(std::chrono::steady_clock::now().time_since_epoch());
}

}  // namespace

Timer& Timer::operator=(Timer&& other) noexcept {
  if (this != &other) {
    cancel();
    loop_ = std::exchange(other.loop_, nullptr);
    key_ = other.key_;
  }
  return *this;
}

void Timer::cancel() {
  // The function is destroyed after it has left the map, for it may own timers.
  if (loop_ != nullptr) std::exchange(loop_, nullptr)->timers_.extract(key_);
}

bool Timer::is_pending() const {
  return loop_ != nullptr && loop_->timers_.contains(key_);
}

Loop::Loop()
    : epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wakeup_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      now_(read_clock()) {
  // Each write is an edge, so the counter is never read.
  epoll_event event{.events = EPOLLIN | EPOLLET, .data = {.ptr = nullptr}};
  invariant(epoll_ctl(epoll_, EPOLL_CTL_ADD, wakeup_, &event) == 0,
            "a process that starts has two free descriptors");
}

Loop::~Loop() {
  // Tasks may own timers.
  posted_.clear();
  deferred_.clear();
  flushes_.clear();
  while (!timers_.empty()) timers_.extract(timers_.begin());
  close(wakeup_);
  close(epoll_);
}

void Loop::run() {
  while (!is_stopping_.exchange(false)) turn(std::chrono::hours(1));
}

void Loop::turn(Duration wait_max) {
  std::array<epoll_event, 256> events;
  const int count = epoll_wait(epoll_, events.data(), events.size(), wait_ms(wait_max));
  now_ = read_clock();
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<std::size_t>(i)];
    if (auto* watcher = static_cast<Watcher*>(event.data.ptr)) watcher->on_ready(event.events);
  }
  run_posted();
  run_timers();
  for (int round = 0; round < kDeferRoundsMax && !deferred_.empty(); ++round) run_all(deferred_);
  run_all(flushes_);
}

void Loop::stop() {
  is_stopping_ = true;
  wake();
}

void Loop::post(Task task) {
  bool is_first = false;
  {
    const std::lock_guard lock(mutex_);
    is_first = posted_.empty();
    posted_.push_back(std::move(task));
  }
  if (is_first) wake();
}

Timer Loop::after(Duration delay, Task task) {
  const Timer::Key key{read_clock() + std::max(delay, Duration(1)), ++timers_made_};
  timers_.emplace_hint(timers_.end(), key, std::move(task));
  return {this, key};
}

bool Loop::watch(int descriptor, std::uint32_t events, Watcher& watcher) {
  epoll_event event{.events = events, .data = {.ptr = &watcher}};
  return epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &event) == 0;
}

void Loop::change(int descriptor, std::uint32_t events, Watcher& watcher) {
  epoll_event event{.events = events, .data = {.ptr = &watcher}};
  invariant(epoll_ctl(epoll_, EPOLL_CTL_MOD, descriptor, &event) == 0, "the descriptor is watched");
}

int Loop::wait_ms(Duration wait_max) const {
  if (!deferred_.empty() || !flushes_.empty()) return 0;
  Duration wait = std::min<Duration>(wait_max, std::chrono::hours(1));
  if (!timers_.empty()) wait = std::min(wait, timers_.begin()->first.first - read_clock());
  wait = std::max(wait, Duration::zero());
  return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(wait).count());
}

void Loop::wake() {
  eventfd_write(wakeup_, 1);
}

void Loop::run_posted() {
  std::unique_lock lock(mutex_);
  running_.swap(posted_);
  lock.unlock();
  for (Task& task : running_) task();
  running_.clear();
}

void Loop::run_timers() {
  while (!timers_.empty() && timers_.begin()->first.first <= now_) {
    timers_.extract(timers_.begin()).mapped()();
  }
}

void Loop::run_all(std::vector<Task>& tasks) {
  running_.swap(tasks);
  for (Task& task : running_) task();
  running_.clear();
}

}  // namespace paxledger::etcd
