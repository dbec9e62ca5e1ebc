// A thread that runs tasks. A client has one for files, so that the I/O thread never waits for a
// disk. The thread starts with the first task, which most clients never have.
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
  explicit FileThread(const char* name = "client files") : name_(name) {}
  FileThread(const FileThread&) = delete;
  FileThread& operator=(const FileThread&) = delete;
  ~FileThread() override { stop(); }

  void post(std::function<void()> task) { post(std::move(task), Duration::zero()); }
  void post(std::function<void()> task, Duration delay) override;
  void stop() override;

 private:
  void run();

  const char* const name_;
  std::mutex mutex_;  // guards what follows, up to the thread
  std::condition_variable changed_;
  std::multimap<std::chrono::steady_clock::time_point, std::function<void()>> tasks_;
  bool started_ = false;
  bool stopping_ = false;
  bool stopped_ = false;

  std::mutex join_mutex_;
  std::thread thread_;  // started under mutex_, and joined under join_mutex_
};

}  // namespace paxledger::client
