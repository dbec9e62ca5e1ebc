#include "network/net/polling/loop.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace paxledger::net {
namespace {

// Deferred functions may defer others. Beyond this many rounds they wait for the next turn.
constexpr int kDeferRoundsMax = 16;

// The tag of any other descriptor is the address of its watcher.
constexpr Selector::Tag kLoopWakeupTag = 0;

Selector::Tag tag_of(Loop::Watcher& watcher) {
  return reinterpret_cast<std::uintptr_t>(&watcher);
}

template <class Descriptor>
Descriptor create_at_start() {
  Result<Descriptor> created = Descriptor::create();
  invariant(created.ok(), "a process that starts has two free descriptors");
  return std::move(*created);
}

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
    : selector_(create_at_start<Selector>()),
      wakeup_(create_at_start<Wakeup>()),
      now_(read_clock()) {
  // Each wake() is an edge, so the wakeup is never cleared.
  const auto added =
      selector_.add(wakeup_.fd(), kLoopWakeupTag, Selector::kReadable | Selector::kEdgeTriggered);
  invariant(added.ok(), "a process that starts can watch a descriptor");
}

Loop::~Loop() {
  // Tasks may own timers.
  posted_.clear();
  deferred_.clear();
  flushes_.clear();
  while (!timers_.empty()) timers_.extract(timers_.begin());
}

void Loop::run() {
  while (!is_stopping_.exchange(false)) turn(std::chrono::hours(1));
}

void Loop::turn(Duration wait_max) {
  const std::vector<Selector::Ready>& ready = selector_.wait(time_to_wait(wait_max));
  now_ = read_clock();
  for (const auto& [tag, events] : ready) {
    if (tag != kLoopWakeupTag) reinterpret_cast<Watcher*>(tag)->on_ready(events);
  }
  run_posted();
  run_timers();
  for (int round = 0; round < kDeferRoundsMax && !deferred_.empty(); ++round) run_all(deferred_);
  run_all(flushes_);
}

void Loop::stop() {
  is_stopping_ = true;
  wakeup_.wake();
}

void Loop::post(Task task) {
  bool is_first = false;
  {
    const std::lock_guard lock(mutex_);
    is_first = posted_.empty();
    posted_.push_back(std::move(task));
  }
  if (is_first) wakeup_.wake();
}

Timer Loop::after(Duration delay, Task task) {
  const Timer::Key key{read_clock() + std::max(delay, Duration(1)), ++timers_made_};
  timers_.emplace_hint(timers_.end(), key, std::move(task));
  return {this, key};
}

bool Loop::watch(int descriptor, Selector::Events events, Watcher& watcher) {
  return selector_.add(descriptor, tag_of(watcher), events).ok();
}

void Loop::change(int descriptor, Selector::Events events, Watcher& watcher) {
  selector_.change(descriptor, tag_of(watcher), events);
}

Duration Loop::time_to_wait(Duration wait_max) const {
  if (!deferred_.empty() || !flushes_.empty()) return Duration::zero();
  const Duration wait = std::min<Duration>(wait_max, std::chrono::hours(1));
  return timers_.empty() ? wait : std::min(wait, timers_.begin()->first.first - read_clock());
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

}  // namespace paxledger::net
