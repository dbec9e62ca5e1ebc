#include "client/transport/io_loop.hpp"

#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <system_error>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "client/transport/own_process.hpp"

namespace paxledger::client {
namespace {

struct ProcessLoop {
  const unsigned generation = fork_generation();
  std::mutex mutex;
  std::weak_ptr<IoLoop> loop;
};

// The record is never freed. A fork abandons that of its parent, whose mutex may be locked.
ProcessLoop& process_loop() {
  static std::atomic<ProcessLoop*> newest = nullptr;
  ProcessLoop* found = newest;
  if (found != nullptr && found->generation == fork_generation()) return *found;
  auto own = std::make_unique<ProcessLoop>();
  const bool is_first = newest.compare_exchange_strong(found, own.get());
  return is_first ? *own.release() : *found;
}

}  // namespace

// --- start and stop -----------------------------------------------------------------------------

Result<std::shared_ptr<IoLoop>> IoLoop::of_process() {
  ProcessLoop& process = process_loop();
  const std::lock_guard lock(process.mutex);
  if (auto running = process.loop.lock()) return running;
  ASSIGN_OR_RETURN(started, start());
  process.loop = started;
  return started;
}

Result<std::shared_ptr<IoLoop>> IoLoop::start() {
  ASSIGN_OR_RETURN(context, net::Context::create(net::Context::kSocketsMax));
  ASSIGN_OR_RETURN(selector, net::Selector::create());
  ASSIGN_OR_RETURN(wakeup, net::Wakeup::create());
  ASSIGN_OR_RETURN(watchdog_alarm, net::Alarm::create());
  RETURN_IF_ERROR(selector.add(wakeup.fd(), kWakeupTag));
  std::shared_ptr<IoLoop> loop(new IoLoop(std::move(context), std::move(selector),
                                          std::move(wakeup), std::move(watchdog_alarm)));
  const std::lock_guard lock(loop->mutex_);
  RETURN_IF_ERROR(loop->replace_loop_thread());
  RETURN_IF_ERROR(loop->start_thread([raw = loop.get()] { raw->run_watchdog(); }));
  return loop;
}

IoLoop::IoLoop(net::Context context, net::Selector selector, net::Wakeup wakeup,
               net::Alarm watchdog_alarm)
    : context_(std::move(context)),
      selector_(std::move(selector)),
      wakeup_(std::move(wakeup)),
      watchdog_alarm_(std::move(watchdog_alarm)) {}

IoLoop::~IoLoop() {
  {
    const std::lock_guard lock(mutex_);
    invariant(jobs_.empty(), "the loop outlives its jobs");
    is_stopping_ = true;
    wakeup_.wake();
    watchdog_alarm_.set(Duration::zero());
  }
  for (const std::future<void>& thread : threads_) thread.wait();
}

Result<void> IoLoop::start_thread(std::function<void()> work) {
  std::erase_if(threads_, [](const std::future<void>& thread) {
    return thread.wait_for(Duration::zero()) == std::future_status::ready;
  });
  try {
    // Without noexcept, the future would swallow an exception, and all clients would hang.
    threads_.push_back(
        std::async(std::launch::async, [work = std::move(work)]() noexcept { work(); }));
  } catch (const std::system_error& error) {
    return Error{ErrorCode::io, std::string("cannot start a thread: ") + error.what()};
  }
  return {};
}

Result<void> IoLoop::replace_loop_thread() {
  const std::uint64_t number = loop_thread_ + 1;
  RETURN_IF_ERROR(start_thread([this, number] { run(number); }));
  loop_thread_ = number;
  turn_began_.reset();
  return {};
}

// --- jobs ---------------------------------------------------------------------------------------

IoLoop::JobId IoLoop::add(Turn turn) {
  const std::lock_guard lock(mutex_);
  const JobId id = ++last_id_;
  jobs_.emplace(id, Job{.id = id, .turn = std::move(turn)});
  // Nobody has watched the turn of a job that was the only one.
  if (jobs_.size() == 2 && turn_began_) watchdog_alarm_.set(Duration::zero());
  return id;
}

Result<void> IoLoop::watch(JobId id, int descriptor) {
  const std::lock_guard lock(mutex_);
  RETURN_IF_ERROR(selector_.add(descriptor, id));
  jobs_.at(id).descriptor = descriptor;
  return {};
}

void IoLoop::run_by(JobId id, Clock::time_point time) {
  const std::lock_guard lock(mutex_);
  schedule(jobs_.at(id), time);
  wake_if_late();
}

void IoLoop::remove(JobId id) {
  Lock lock(mutex_);
  Job& job = jobs_.at(id);
  job.is_removed = true;
  turn_ended_.wait(lock, [&job] { return !job.runner; });
  if (job.descriptor >= 0) selector_.remove(job.descriptor);
  timetable_.erase({job.due, id});
  jobs_.erase(id);
}

bool IoLoop::is_run_by_caller(JobId id) {
  const std::lock_guard lock(mutex_);
  return jobs_.at(id).runner == std::this_thread::get_id();
}

bool IoLoop::borrow(JobId id) {
  const std::lock_guard lock(mutex_);
  Job& job = jobs_.at(id);
  if (job.runner) return false;
  begin_turn(job);
  set_muted(job, true);
  return true;
}

void IoLoop::give_back(JobId id, Clock::time_point next_turn) {
  const std::lock_guard lock(mutex_);
  end_turn(jobs_.at(id), next_turn);
  wake_if_late();
}

void IoLoop::begin_turn(Job& job) {
  timetable_.erase({job.due, job.id});
  job.due = kNever;
  job.runner = std::this_thread::get_id();
}

void IoLoop::end_turn(Job& job, Clock::time_point next_turn) {
  job.runner.reset();
  set_muted(job, false);
  const Clock::time_point asked_meanwhile = std::exchange(job.due, kNever);
  // A job that is due again queues up behind those that are waiting.
  schedule(job, std::max(std::min(next_turn, asked_meanwhile), Clock::now()));
  if (job.is_removed) turn_ended_.notify_all();
}

void IoLoop::schedule(Job& job, Clock::time_point time) {
  if (time >= job.due || job.is_removed) return;
  timetable_.erase({job.due, job.id});
  job.due = time;
  if (!job.runner) timetable_.emplace(time, job.id);
}

void IoLoop::set_muted(Job& job, bool is_muted) {
  if (job.descriptor < 0 || job.is_muted == is_muted) return;
  job.is_muted = is_muted;
  selector_.change(job.descriptor, job.id, is_muted ? 0 : net::Selector::kReadable);
}

void IoLoop::wake_if_late() {
  if (!sleeps_until_ || *sleeps_until_ <= first_due()) return;
  sleeps_until_.reset();
  wakeup_.wake();
}

// --- the threads --------------------------------------------------------------------------------

void IoLoop::run(std::uint64_t thread_number) {
  ::pthread_setname_np(::pthread_self(), "client loop");
  Lock lock(mutex_);
  while (loop_thread_ == thread_number && !is_stopping_) {
    wait_for_work(lock);
    take_due_turns(lock, thread_number);
  }
  wake_if_late();  // The successor must learn when the job of the last turn is due.
}

void IoLoop::wait_for_work(Lock& lock) {
  std::optional<Duration> timeout;
  if (first_due() != kNever) timeout = first_due() - Clock::now();
  sleeps_until_ = first_due();
  lock.unlock();
  const std::vector<net::Selector::Ready>& readable = selector_.wait(timeout);
  lock.lock();
  sleeps_until_.reset();

  const Clock::time_point now = Clock::now();
  for (const auto& [id, events] : readable) {
    if (id == kWakeupTag) wakeup_.clear();
    const auto found = jobs_.find(id);
    if (found == jobs_.end()) continue;
    Job& job = found->second;
    if (job.runner || job.is_removed) {
      set_muted(job, true);
    } else {
      schedule(job, now);
    }
  }
}

void IoLoop::take_due_turns(Lock& lock, std::uint64_t thread_number) {
  const Clock::time_point now = Clock::now();
  while (first_due() <= now) {
    Job& job = jobs_.at(timetable_.begin()->second);
    begin_turn(job);
    turn_began_ = Clock::now();
    if (jobs_.size() > 1) postpone_watchdog(*turn_began_);
    lock.unlock();
    const Clock::time_point next_turn = job.turn();
    lock.lock();
    end_turn(job, next_turn);
    if (loop_thread_ != thread_number) return;
  }
  turn_began_.reset();
}

// Setting the alarm is a system call, so a busy loop does it only now and then.
void IoLoop::postpone_watchdog(Clock::time_point now) {
  if (now - watchdog_set_at_ < kTurnTimeMax / 2) return;
  watchdog_set_at_ = now;
  watchdog_alarm_.set(kTurnTimeMax);
}

// The watchdog wakes when the loop stops postponing its alarm: the loop is then idle or stuck.
void IoLoop::run_watchdog() {
  ::pthread_setname_np(::pthread_self(), "client watchdog");
  while (true) {
    watchdog_alarm_.wait();
    const std::lock_guard lock(mutex_);
    if (is_stopping_) return;
    watchdog_alarm_.cancel();
    watchdog_set_at_ = {};
    if (!turn_began_) continue;
    const Duration left = *turn_began_ + kTurnTimeMax - Clock::now();
    if (left > Duration::zero()) {
      watchdog_alarm_.set(left);
    } else if (!replace_loop_thread()) {
      watchdog_alarm_.set(kTurnTimeMax);  // The system has no thread to spare, so try again later.
    }
  }
}

}  // namespace paxledger::client
