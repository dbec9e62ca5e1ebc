#include "client/coordination/worker.hpp"

#include <algorithm>
#include <list>
#include <thread>

#include "base/try.hpp"

namespace paxledger::client {
namespace {

class HandlerThreads {
 public:
  HandlerThreads(Member& member, const Work& work) : member_(member), work_(work) {}
  HandlerThreads(const HandlerThreads&) = delete;
  HandlerThreads& operator=(const HandlerThreads&) = delete;
  ~HandlerThreads() { member_.stop(); }

  // Starts the threads that are missing. Returns false once the worker has been idle for too long.
  Result<bool> replenish() {
    constexpr std::size_t kOverdueMax = 64;
    const std::lock_guard lock(mutex_);
    if (error_) return *error_;
    handlers_.remove_if([](const Handler& handler) { return handler.has_exited; });
    std::size_t active = 0;
    for (const Handler& handler : handlers_) {
      if (handler.message && handler.message->is_overdue()) continue;
      ++active;
      if (handler.message) busy_at_ = Clock::now();
    }
    for (; active < work_.concurrency && handlers_.size() < work_.concurrency + kOverdueMax;
         ++active) {
      Handler& handler = handlers_.emplace_back();
      handler.thread = std::jthread([this, &handler] {
        while (serve(handler)) {
        }
      });
    }
    return !work_.idle || Clock::now() < busy_at_ + *work_.idle;
  }

  [[nodiscard]] bool have_all_exited() {
    const std::lock_guard lock(mutex_);
    return std::ranges::all_of(handlers_, &Handler::has_exited);
  }

 private:
  struct Handler {
    std::shared_ptr<Message> message;
    bool has_exited = false;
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
    lock.unlock();
    const auto error = work_.handle(message);
    // The client repeats a final verdict by itself. So this does not wait, and the verdict travels
    // with the next take. If the message was lost meanwhile, the verdict has no effect.
    const Verdict verdict{.kind = error ? Verdict::Kind::failed : Verdict::Kind::done,
                          .error = error.value_or(""),
                          .is_final = true};
    message->settle(verdict, ignore_outcome);
    lock.lock();
    busy_at_ = Clock::now();
    handler.message = nullptr;
    // If the handler took too long, another thread replaces this one.
    handler.has_exited = message->is_overdue();
    return !handler.has_exited;
  }

  Member& member_;
  const Work& work_;
  std::mutex mutex_;  // guards what follows
  std::optional<Error> error_;
  Clock::time_point busy_at_ = Clock::now();
  std::list<Handler> handlers_;  // This comes last, because its destructor joins the threads.
};

}  // namespace

Result<void> work(Member& member, const Work& work) {
  RETURN_IF_ERROR(member.fetch(0, std::nullopt));
  constexpr auto kPause = std::chrono::milliseconds(20);
  HandlerThreads threads(member, work);
  Result<bool> is_needed = true;
  while (is_needed && *is_needed && !work.must_stop()) {
    is_needed = threads.replenish();
    std::this_thread::sleep_for(kPause);
  }

  member.stop();
  while (!threads.have_all_exited()) {
    work.must_stop();  // The caller may react to a second signal here.
    std::this_thread::sleep_for(kPause);
  }
  await([&](const auto& done) { member.close(done); });
  if (!is_needed) return is_needed.error();
  return {};
}

}  // namespace paxledger::client
