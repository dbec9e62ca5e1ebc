#include "base/watchdog/watchdog.hpp"

#include <algorithm>
#include <mutex>
#include <tuple>

namespace paxledger::watchdog {
namespace {

struct Registry {
  std::mutex mutex;
  std::vector<const WatchedThread*> threads;
};

// The registry is never destroyed, because a thread that hangs may outlive main().
Registry& registry() {
  static auto* const instance = new Registry();
  return *instance;
}

thread_local WatchedThread* current = nullptr;

}  // namespace

WatchedThread::WatchedThread(std::string_view name, Clock::duration limit)
    : name_(name), limit_(limit), progress_at_(Clock::now()) {
  current = this;
  const std::lock_guard lock(registry().mutex);
  registry().threads.push_back(this);
}

WatchedThread::~WatchedThread() {
  current = nullptr;
  const std::lock_guard lock(registry().mutex);
  std::erase(registry().threads, this);
}

ThreadState WatchedThread::state() const {
  const Clock::time_point now = Clock::now();
  return {std::string(name_), now - std::min(now, progress_at_.load()), limit_};
}

Idle::Idle() {
  if (current == nullptr) return;
  ++current->idle_scopes_;
  current->progress_at_.store(Clock::time_point::max(), std::memory_order_relaxed);
}

Idle::~Idle() {
  if (current == nullptr) return;
  --current->idle_scopes_;
  note_progress();
}

void note_progress() {
  if (current == nullptr || current->idle_scopes_ > 0) return;
  current->progress_at_.store(Clock::now(), std::memory_order_relaxed);
}

std::vector<ThreadState> threads() {
  std::vector<ThreadState> states;
  {
    const std::lock_guard lock(registry().mutex);
    states.reserve(registry().threads.size());
    for (const WatchedThread* thread : registry().threads) states.push_back(thread->state());
  }
  std::ranges::sort(states, [](const ThreadState& a, const ThreadState& b) {
    return std::tie(a.name, b.wait) < std::tie(b.name, a.wait);
  });
  const auto repeated = std::ranges::unique(states, {}, &ThreadState::name);
  states.erase(repeated.begin(), repeated.end());
  return states;
}

ThreadState state_of(std::string_view name) {
  ThreadState longest{std::string(name)};
  const std::lock_guard lock(registry().mutex);
  for (const WatchedThread* thread : registry().threads) {
    if (thread->name() != name) continue;
    if (ThreadState state = thread->state(); state.wait >= longest.wait) longest = std::move(state);
  }
  return longest;
}

}  // namespace paxledger::watchdog
