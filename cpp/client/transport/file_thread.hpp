// The thread on which a client reads and writes files, so that its I/O thread never waits for one.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

#include "base/time.hpp"

namespace paxledger::client {

// Thread-safe.
//
// Invariant: every task runs once, in the order in which they are due. Once stop() has begun,
// delays do not count; once it has ended, tasks run in the caller of post().
class FileThread {
 public:
  explicit FileThread(const char* name = "client files") : thread_([this, name] { run(name); }) {}
  FileThread(const FileThread&) = delete;
  FileThread& operator=(const FileThread&) = delete;
  ~FileThread() { stop(); }

  void post(std::function<void()> task, Duration delay = {});
  // Waits for all tasks. Not from a task. Idempotent.
  void stop();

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
