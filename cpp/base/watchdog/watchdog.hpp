// Notices threads that hang (docs/decisions/0088).
//
// A watched thread is either idle or working. It is idle only while it waits for work, for another
// watched thread, or for a time of its own choice. While it works, it must note progress within its
// limit, or it counts as stalled. Each file operation notes progress
// (disk/storage/disk/posix_disk.hpp), so only a long computation has to do that itself.
//
// Nothing is interrupted, and the watchdog has no thread: a report looks at the times. The list of
// threads belongs to the process. In a thread that is not watched, Idle and note_progress() do
// nothing.
#pragma once

#include <atomic>
#include <chrono>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger::watchdog {

using Clock = std::chrono::steady_clock;

// A thread at the lowest priority of a busy machine still makes progress within this time.
inline constexpr std::chrono::seconds kDefaultLimit{30};

struct ThreadState {
  std::string name;
  Clock::duration wait{0};  // time spent working without progress; zero if the thread is idle
  Clock::duration limit = kDefaultLimit;

  [[nodiscard]] bool is_stalled() const { return wait >= limit; }
};

// Watches the thread that creates it, which begins as working. The same thread must destroy it, and
// may have only one at a time.
class WatchedThread {
 public:
  // `name` must outlive this object.
  explicit WatchedThread(std::string_view name, Clock::duration limit = kDefaultLimit);
  ~WatchedThread();
  WatchedThread(const WatchedThread&) = delete;
  WatchedThread& operator=(const WatchedThread&) = delete;

  // Any thread may call these two.
  [[nodiscard]] std::string_view name() const { return name_; }
  [[nodiscard]] ThreadState state() const;

 private:
  friend class Idle;
  friend void note_progress();

  const std::string_view name_;
  const Clock::duration limit_;
  int idle_scopes_ = 0;
  std::atomic<Clock::time_point> progress_at_;  // While the thread is idle, it is the maximum.
};

// The calling thread is idle for as long as this exists.
class Idle {
 public:
  Idle();
  ~Idle();
  Idle(const Idle&) = delete;
  Idle& operator=(const Idle&) = delete;
};

// Notes that the calling thread does not hang. It takes no lock, and leaves errno alone.
void note_progress();

// Returns one state for each name, sorted by name. Among threads of one name, the longest wait
// counts.
[[nodiscard]] std::vector<ThreadState> threads();
// Returns the state for one name. A thread that does not run is idle.
[[nodiscard]] ThreadState state_of(std::string_view name);

}  // namespace paxledger::watchdog
