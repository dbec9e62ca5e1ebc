// The event loop of the etcd front and of the ZeroMQ front.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "network/net/polling/selector.hpp"
#include "network/net/polling/wakeup.hpp"

namespace paxledger::net {

class Loop;

// Cancels its function when it is destroyed or assigned to, which the function itself may do. Must
// not outlive its loop.
class Timer {
 public:
  Timer() = default;
  Timer(Timer&& other) noexcept
      : loop_(std::exchange(other.loop_, nullptr)), key_(std::move(other.key_)) {}
  Timer& operator=(Timer&& other) noexcept;
  ~Timer() { cancel(); }

  void cancel();
  // Returns whether the function is still to run.
  [[nodiscard]] bool is_pending() const;

 private:
  friend class Loop;
  using Key = std::pair<Instant, std::uint64_t>;
  Timer(Loop* loop, Key key) : loop_(loop), key_(std::move(key)) {}

  Loop* loop_ = nullptr;
  Key key_;
};

// One thread waits on a Selector. A turn runs, in this order: ready descriptors, posted functions,
// timers, deferred functions, and the flush of output. Only post() and stop() are for other
// threads.
class Loop {
 public:
  using Task = std::function<void()>;

  // Is told when its descriptor is ready.
  class Watcher {
   public:
    virtual ~Watcher() = default;
    virtual void on_ready(Selector::Events events) = 0;
  };

  Loop();
  ~Loop();
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  // Runs turns until stop().
  void run();
  // Runs one turn, which waits at most that long for something to do.
  void turn(Duration wait_max);
  // Ends run() after this turn. Safe in a signal handler.
  void stop();

  void post(Task task);
  // Runs the task at the end of this turn, before output is flushed.
  void defer(Task task) { deferred_.push_back(std::move(task)); }
  // Runs the task after the deferred ones. For writing to sockets.
  void at_flush(Task task) { flushes_.push_back(std::move(task)); }
  // Runs the task after the delay. It is accurate to a millisecond, and never early.
  [[nodiscard]] Timer after(Duration delay, Task task);

  // Returns the monotonic time at which this turn began.
  [[nodiscard]] Instant now() const { return now_; }

  // Returns false if the system refuses, and errno says why. A watcher must live until
  // the deferred functions of the turn in which its descriptor is closed.
  [[nodiscard]] bool watch(int descriptor, Selector::Events events, Watcher& watcher);
  void change(int descriptor, Selector::Events events, Watcher& watcher);
  // Ends the watch of a descriptor that stays open.
  void unwatch(int descriptor) { selector_.remove(descriptor); }

 private:
  friend class Timer;

  [[nodiscard]] Duration time_to_wait(Duration wait_max) const;
  void run_posted();
  void run_timers();
  void run_all(std::vector<Task>& tasks);

  Selector selector_;
  Wakeup wakeup_;
  std::atomic<bool> is_stopping_ = false;
  Instant now_;

  std::map<Timer::Key, Task> timers_;
  std::uint64_t timers_made_ = 0;
  std::vector<Task> deferred_;
  std::vector<Task> flushes_;
  std::vector<Task> running_;

  std::mutex mutex_;
  std::vector<Task> posted_;  // guarded by mutex_
};

}  // namespace paxledger::net
