#include "sim/programs/simulated_host.hpp"

#include <algorithm>

namespace paxledger::sim {

client::Clock::time_point SimulatedHost::now() const {
  const Instant time = std::max(environment_.world.now(), suspended_until_);
  return client::Clock::time_point(time.since_origin() - suspended_for_);
}

client::LeaseClock::time_point SimulatedHost::lease_now() const {
  return client::LeaseClock::time_point(environment_.world.now().since_origin());
}

std::unique_ptr<client::TaskQueue> SimulatedHost::start_file_tasks() {
  return std::make_unique<SimulatedTasks>(*this);
}

std::unique_ptr<client::TaskQueue> SimulatedHost::start_timers() {
  return std::make_unique<SimulatedTasks>(*this);
}

// Each event comes a little late, so that the threads of a process take their turns in any order.
void SimulatedHost::at(client::Clock::time_point due, std::function<void()> event) {
  constexpr std::uint64_t kLagUsMax = 100;
  const Duration wait =
      std::max<Duration>({due - now(), paused_until_ - environment_.world.now(), Duration::zero()});
  environment_.after(wait + environment_.draw_time(kLagUsMax),
                     [this, due, event = std::move(event)] {
                       if (is_paused() || now() < due) return at(due, event);
                       run(event);
                     });
}

void SimulatedHost::run(const std::function<void()>& code) {
  ++runs_under_way_;
  code();
  --runs_under_way_;
}

void SimulatedHost::pause(Duration duration) {
  invariant(!is_paused(), "pauses do not overlap");
  paused_until_ = environment_.world.now() + duration;
}

void SimulatedHost::suspend(Duration duration) {
  pause(duration);
  suspended_until_ = paused_until_;
  suspended_for_ += duration;
}

void SimulatedTasks::post(std::function<void()> task, Duration delay) {
  if (state_ == State::stopped) task();
  if (state_ != State::running) return;
  const client::Clock::time_point due = host_.now() + delay;
  tasks_.emplace(due, std::move(task));
  host_.at(due, [this] { run_first(); });
}

void SimulatedTasks::run_first() {
  if (!tasks_.empty()) tasks_.extract(tasks_.begin()).mapped()();
}

void SimulatedTasks::stop() {
  while (!tasks_.empty()) run_first();
  state_ = State::stopped;
}

void SimulatedTasks::discard() {
  state_ = State::discarding;
  // The order is fixed, because the end of a task may send a request.
  while (!tasks_.empty()) tasks_.erase(tasks_.begin());
}

}  // namespace paxledger::sim
