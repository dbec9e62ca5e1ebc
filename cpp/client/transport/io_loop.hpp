// The I/O thread and the ZeroMQ context that all clients of a process share
// (docs/decisions/0085).
//
// The loop knows only jobs. A job is a function that gets a turn when its descriptor is readable,
// or when its time has come. A client has one job for its sockets (socket_driver.hpp), and one for
// its timers (timers.hpp).
#pragma once

#include <condition_variable>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "client/transport/host.hpp"
#include "network/net/polling/alarm.hpp"
#include "network/net/polling/selector.hpp"
#include "network/net/polling/wakeup.hpp"
#include "network/net/sockets/context.hpp"

namespace paxledger::client {

// Any thread may call any function.
//
// Invariants:
//  1. A job has at most one runner at a time: a thread of the loop, or one that has borrowed it.
//  2. A job is in the timetable exactly if it has no runner and wants a turn at some time.
//  3. A turn delays other jobs by at most kTurnTimeMax. Then a new thread takes over the loop, and
//     the old one ends after that turn.
class IoLoop {
 public:
  using JobId = net::Selector::Tag;
  // Does the work of a job, and returns when it wants its next turn.
  using Turn = std::function<Clock::time_point()>;

  static constexpr Duration kTurnTimeMax = std::chrono::milliseconds(50);

  // Returns the loop of this process, and starts it if nobody has it. A fork gets one of its own.
  // Errors: io.
  static Result<std::shared_ptr<IoLoop>> of_process();
  // Precondition: all jobs are removed.
  ~IoLoop();

  [[nodiscard]] JobId add(Turn turn);
  // Gives the job a turn whenever the descriptor is readable. Call it at most once. Errors: io.
  Result<void> watch(JobId id, int descriptor);
  // Gives the job a turn at this time, unless it has another one before.
  void run_by(JobId id, Clock::time_point time);
  // Waits until the job has no runner, and forgets it. Precondition: !is_run_by_caller(id).
  void remove(JobId id);
  [[nodiscard]] bool is_run_by_caller(JobId id);

  // Makes the calling thread the runner of the job, unless it has one. Until give_back(), the
  // descriptor of the job does not wake the loop.
  [[nodiscard]] bool borrow(JobId id);
  void give_back(JobId id, Clock::time_point next_turn);

  [[nodiscard]] net::Context& context() { return context_; }

 private:
  struct Job {
    JobId id = 0;
    Turn turn;
    int descriptor = -1;
    bool is_muted = false;
    Clock::time_point due = kNever;
    std::optional<std::thread::id> runner;
    bool is_removed = false;  // The job gets no further turn.
  };
  using Lock = std::unique_lock<std::mutex>;
  static constexpr JobId kWakeupTag = 0;

  IoLoop(net::Context context, net::Selector selector, net::Wakeup wakeup,
         net::Alarm watchdog_alarm);
  static Result<std::shared_ptr<IoLoop>> start();

  void run(std::uint64_t thread_number);
  void run_watchdog();

  // The following functions need the mutex.
  Result<void> start_thread(std::function<void()> work);
  Result<void> replace_loop_thread();
  void wait_for_work(Lock& lock);
  void take_due_turns(Lock& lock, std::uint64_t thread_number);
  void begin_turn(Job& job);
  void end_turn(Job& job, Clock::time_point next_turn);
  void schedule(Job& job, Clock::time_point time);
  void set_muted(Job& job, bool is_muted);
  void wake_if_late();
  void postpone_watchdog(Clock::time_point now);
  [[nodiscard]] Clock::time_point first_due() const {
    return timetable_.empty() ? kNever : timetable_.begin()->first;
  }

  net::Context context_;
  net::Selector selector_;
  net::Wakeup wakeup_;
  net::Alarm watchdog_alarm_;

  std::mutex mutex_;  // guards the members below; not held during a turn
  std::condition_variable turn_ended_;
  std::unordered_map<JobId, Job> jobs_;
  JobId last_id_ = kWakeupTag;
  std::set<std::pair<Clock::time_point, JobId>> timetable_;
  std::optional<Clock::time_point> sleeps_until_;
  Clock::time_point watchdog_set_at_;
  std::uint64_t loop_thread_ = 0;                // the number of the thread that runs the loop
  std::optional<Clock::time_point> turn_began_;  // of that thread
  bool is_stopping_ = false;
  std::vector<std::future<void>> threads_;
};

}  // namespace paxledger::client
