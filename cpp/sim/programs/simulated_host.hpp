// The machine of one simulated program: its clocks, timers and random numbers.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "client/transport/host.hpp"
#include "sim/programs/environment.hpp"

namespace paxledger::sim {

class SimulatedHost final : public client::Host {
 public:
  SimulatedHost(Environment& environment, std::string name)
      : environment_(environment), name_(std::move(name)) {}

  [[nodiscard]] client::Clock::time_point now() const override;
  [[nodiscard]] client::LeaseClock::time_point lease_now() const override;
  [[nodiscard]] std::uint64_t random() override { return environment_.prng.between(1, UINT64_MAX); }
  [[nodiscard]] std::string process_name() const override { return name_; }
  [[nodiscard]] std::unique_ptr<client::TaskQueue> start_file_tasks() override;
  [[nodiscard]] std::unique_ptr<client::TaskQueue> start_timers() override;

  // Runs the event once now() has reached `due`, and the process is not paused.
  void at(client::Clock::time_point due, std::function<void()> event);
  // Runs code of the process now. All of its code runs through this.
  void run(const std::function<void()>& code);
  // Returns whether such code has thrown, as a broken invariant does.
  [[nodiscard]] bool was_interrupted() const { return runs_under_way_ > 0; }

  // Stops the process for `duration`. Precondition of both: it is not paused.
  void pause(Duration duration);
  // As pause(), but now() stands still meanwhile.
  void suspend(Duration duration);
  [[nodiscard]] Instant paused_until() const { return paused_until_; }
  [[nodiscard]] bool is_paused() const { return environment_.world.now() < paused_until_; }

 private:
  Environment& environment_;
  const std::string name_;
  int runs_under_way_ = 0;
  Instant paused_until_;
  Instant suspended_until_;
  Duration suspended_for_{0};  // the sum of all suspensions, including the present one
};

// Takes the place of a thread. It must last until the end of the run.
class SimulatedTasks final : public client::TaskQueue {
 public:
  explicit SimulatedTasks(SimulatedHost& host) : host_(host) {}

  void post(std::function<void()> task, Duration delay) override;
  void stop() override;
  // Destroys the tasks, also those that are posted later, without running them.
  void discard();

 private:
  enum class State : std::uint8_t { running, stopped, discarding };

  void run_first();

  SimulatedHost& host_;
  std::multimap<client::Clock::time_point, std::function<void()>> tasks_;
  State state_ = State::running;
};

}  // namespace paxledger::sim
