#include "client/bus/worker.hpp"

#include <algorithm>
#include <list>
#include <thread>

#include "base/try.hpp"

namespace paxledger::client {
namespace {

constexpr std::size_t kOverdueMax = 64;  // Further overdue handlers are not replaced.
// A job that has met the data limit comes again after a delay. Its thread pauses for less, and then
// tries other jobs, which may make room.
constexpr std::uint64_t kDelayWhenFullMs = 1000;
constexpr Duration kPauseWhenFull = std::chrono::milliseconds(100);
constexpr Duration kCountsAsFull = std::chrono::seconds(5);

// A handler can also hang after it has settled its message.
bool has_taken_too_long(const Message& message) {
  return message.is_overdue() || message.is_past_deadline();
}

Verdict verdict_on_job(const std::optional<JobFailure>& failure) {
  if (!failure) return {.kind = Verdict::Kind::done, .is_final = true};
  if (failure->is_data_limit) return {.kind = Verdict::Kind::unseen, .delay_ms = kDelayWhenFullMs};
  return {.kind = Verdict::Kind::failed, .error = failure->error};
}

// Warns when an obstacle appears, each minute while it lasts, and when it is gone.
class ObstacleLog {
 public:
  void note(const std::optional<std::string>& obstacle, const Work& work) {
    if (!obstacle) {
      if (std::exchange(is_held_up_, false)) work.warn("the worker continues");
    } else if (!is_held_up_ || Clock::now() >= repeat_at_) {
      is_held_up_ = true;
      repeat_at_ = Clock::now() + std::chrono::minutes(1);
      work.warn("the worker is held up: " + *obstacle);
    }
  }

 private:
  bool is_held_up_ = false;
  Clock::time_point repeat_at_;
};

class HandlerThreads {
 public:
  HandlerThreads(Member& member, const Work& work) : member_(member), work_(work) {}
  HandlerThreads(const HandlerThreads&) = delete;
  HandlerThreads& operator=(const HandlerThreads&) = delete;
  ~HandlerThreads() { member_.stop(); }

  // Starts the threads that are missing. Returns false once the worker has been idle for too long.
  Result<bool> replenish() {
    const std::lock_guard lock(mutex_);
    if (error_) return *error_;
    handlers_.remove_if([](const Handler& handler) { return handler.has_exited; });
    std::size_t active = 0;
    for (const Handler& handler : handlers_) {
      if (handler.message && has_taken_too_long(*handler.message)) continue;
      ++active;
      if (handler.message) member_.note_busy();
    }
    for (; active < work_.concurrency && handlers_.size() < work_.concurrency + kOverdueMax;
         ++active) {
      Handler& handler = handlers_.emplace_back();
      handler.thread = std::jthread([this, &handler] {
        while (serve(handler)) {
        }
      });
    }
    active_ = active;
    return !member_.is_idle();
  }

  // Returns a warning for each handler that has begun to hang since the last call.
  [[nodiscard]] std::vector<std::string> new_hangs() {
    const std::lock_guard lock(mutex_);
    std::vector<std::string> warnings;
    for (Handler& handler : handlers_) {
      if (!handler.message || handler.is_reported || !handler.message->is_past_deadline()) continue;
      handler.is_reported = true;
      warnings.push_back("the handler of message " +
                         std::to_string(handler.message->number().value()) +
                         " has exceeded its time limit");
    }
    return warnings;
  }

  // Returns what keeps the worker from working.
  [[nodiscard]] std::optional<std::string> obstacle() {
    const std::lock_guard lock(mutex_);
    if (active_ < work_.concurrency) {
      return std::to_string(handlers_.size() - active_) + " handlers hang, and " +
             std::to_string(active_) + " are left to take jobs; restart the worker";
    }
    if (Clock::now() < full_until_) return "jobs cannot write, because the data is at its limit";
    return member_.obstacle();
  }

  [[nodiscard]] bool have_all_exited() {
    const std::lock_guard lock(mutex_);
    return std::ranges::all_of(handlers_, &Handler::has_exited);
  }

 private:
  struct Handler {
    std::shared_ptr<Message> message;
    bool has_exited = false;
    bool is_reported = false;  // new_hangs() has named its message.
    std::jthread thread;
  };

  // Fetches one message, runs the handler, and settles the message. Returns whether to continue.
  bool serve(Handler& handler) {
    const auto fetched = member_.fetch(1, std::nullopt);
    std::unique_lock lock(mutex_);
    // After a restore, the next fetch joins the new cluster.
    if (!fetched && fetched.error().code == ErrorCode::pruned) return true;
    if (!fetched) {
      error_ = fetched.error();
      handler.has_exited = true;
      return false;
    }
    const auto message = fetched->front();
    handler.message = message;
    handler.is_reported = false;
    lock.unlock();
    const auto failure = work_.handle(message);
    // The client repeats a final verdict by itself. So this does not wait, and the verdict travels
    // with the next take. If the message was lost meanwhile, the verdict has no effect.
    message->settle(verdict_on_job(failure), ignore_outcome);
    const bool is_full = failure && failure->is_data_limit;
    if (is_full) std::this_thread::sleep_for(kPauseWhenFull);
    lock.lock();
    if (is_full) full_until_ = Clock::now() + kCountsAsFull;
    member_.note_busy();
    handler.message = nullptr;
    // If the handler took too long, another thread replaces this one.
    handler.has_exited = has_taken_too_long(*message);
    return !handler.has_exited;
  }

  Member& member_;
  const Work& work_;
  std::mutex mutex_;  // guards what follows
  std::optional<Error> error_;
  std::size_t active_ = work_.concurrency;  // handlers that are not overdue
  Clock::time_point full_until_;
  std::list<Handler> handlers_;  // Declared last, because its destructor joins the threads.
};

}  // namespace

Result<void> work(Member& member, const Work& work) {
  // If joining takes longer, the threads wait for it, so that this one can report and stop.
  RETURN_IF_ERROR(member.fetch(0, std::chrono::seconds(1)));
  constexpr auto kPause = std::chrono::milliseconds(20);
  HandlerThreads threads(member, work);
  ObstacleLog obstacles;
  const auto report_jobs = [&] {
    for (const std::string& hang : threads.new_hangs()) work.warn(hang);
    for (const std::string& warning : member.take_warnings()) work.warn(warning);
  };
  Result<bool> is_needed = true;
  while (is_needed && *is_needed && !work.must_stop()) {
    is_needed = threads.replenish();
    report_jobs();
    obstacles.note(threads.obstacle(), work);
    std::this_thread::sleep_for(kPause);
  }

  member.stop();
  while (!threads.have_all_exited()) {
    work.must_stop();  // The caller may react to a second signal here.
    report_jobs();
    std::this_thread::sleep_for(kPause);
  }
  await([&](const auto& done) { member.close(done); });
  report_jobs();
  if (!is_needed) return is_needed.error();
  return {};
}

}  // namespace paxledger::client
