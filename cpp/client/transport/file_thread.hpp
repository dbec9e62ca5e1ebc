// A thread that runs tasks. A client has one for files, so that its I/O thread never waits for a
// disk, and one for timers.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

#include "client/transport/task_queue.hpp"

namespace paxledger::client {

// Thread-safe.
class FileThread final : public TaskQueue {
 public:
  explicit FileThread(const char* name = "client files") : thread_([this, name] { run(name); }) {}
  FileThread(const FileThread&) = delete;
  FileThread& operator=(const FileThread&) = delete;
  ~FileThread() override { stop(); }

  void post(std::function<void()> task) { post(std::move(task), Duration::zero()); }
  void post(std::function<void()> task, Duration delay) override;
  void stop() override;

 private:
  void run(const char* name);

  std::mutex mutex_;  // guards what follows, up to the thread
  std::condition_variable changed_;
  std::multimap<std::chrono::steady_clock::time_point, std::function<void()>> tasks_;
  bool stopping_ = false;
  bool stopped_ = false;

  std::mutex join_mutex_;
  std::thread thread_;  // last, since it uses the others
};

}  // namespace paxledger::client
