// The timers of a client, as a job of the I/O loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>

#include "client/transport/io_loop.hpp"
#include "client/transport/task_queue.hpp"

namespace paxledger::client {

// Thread-safe. The caller of stop() runs the tasks that are left.
class Timers final : public TaskQueue {
 public:
  explicit Timers(std::shared_ptr<IoLoop> loop);
  Timers(const Timers&) = delete;
  Timers& operator=(const Timers&) = delete;
  ~Timers() override { stop(); }

  void post(std::function<void()> task, Duration delay) override;
  void stop() override;

 private:
  Clock::time_point take_turn();
  void run_tasks(std::unique_lock<std::mutex>& lock, Clock::time_point due_by);

  std::mutex stop_mutex_;
  std::mutex mutex_;              // guards what follows
  std::shared_ptr<IoLoop> loop_;  // null once stop() has begun
  const IoLoop::JobId job_;
  std::multimap<Clock::time_point, std::function<void()>> tasks_;
  bool is_stopped_ = false;
};

}  // namespace paxledger::client
