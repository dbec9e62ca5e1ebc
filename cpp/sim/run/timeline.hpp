// A simulation in which time can go back.
//
// A simulation cannot be copied, but it is a function of its plan and of its inputs: the faults and
// requests that its user adds. So the timeline records each input, with the number of events before
// it. To go back, it starts the plan again, and repeats each input after the same event.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "sim/run/simulation.hpp"

namespace paxledger::sim {

// Guarantees:
// 1. After restart(), the run repeats exactly up to end(), however the time is divided into calls.
// 2. A new input before end() drops the inputs that are still ahead. The plan's own faults stay.
// 3. finish() cannot be repeated in part, so the record ends where finish() began.
//
// Not thread-safe. The functions that move time or add an input may throw BrokenInvariant, as those
// of Simulation do. restart() makes the timeline usable again.
class Timeline {
 public:
  // `on_restart` is called before the first event of each repetition.
  Timeline(Plan plan, Simulation::Watcher watcher, bool texts,
           std::function<void()> on_restart = {});

  // The reference is valid until the next restart().
  [[nodiscard]] const Simulation& simulation() const { return *simulation_; }

  // --- inputs, as in Simulation
  void at(Duration when, Fault fault);
  void apply(Fault fault);
  std::size_t request(NodeId node, Operation::Kind kind, std::string key, std::string value,
                      Duration timeout);
  // Makes the present the end of the record.
  void drop_future();

  // --- time, as in Simulation. A step may also be the recorded inputs of one instant.
  bool step(Duration end);
  void run_until(Duration end);
  // Drops the future, since it prepares an input.
  void leave_instant();
  RunResult finish(std::function<void()> poll);

  // Goes back to the time 0, and keeps the record.
  void restart();

  [[nodiscard]] Duration now() const { return simulation_->now(); }
  // The latest time that can be reached by repeating the record.
  [[nodiscard]] Duration end() const;
  // Whether a part of the record is still ahead.
  [[nodiscard]] bool is_in_past() const { return done_ < inputs_.size(); }
  [[nodiscard]] bool is_finished() const { return is_finished_; }
  // The number of inputs behind the present.
  [[nodiscard]] std::size_t inputs_done() const { return done_; }
  [[nodiscard]] std::uint64_t restarts() const { return restarts_; }
  // The number of inputs that all repetitions together have repeated.
  [[nodiscard]] std::uint64_t inputs_repeated() const { return repeated_; }

 private:
  using Action = std::function<void(Simulation&)>;
  struct Input {
    Duration at;
    std::uint64_t events_before = 0;
    Action action;  // empty if the input only marks how far the run came
  };

  void record(Action action);
  [[nodiscard]] bool is_input_due() const;

  Plan plan_;
  Simulation::Watcher watcher_;
  bool texts_;
  std::function<void()> on_restart_;
  std::unique_ptr<Simulation> simulation_;
  std::vector<Input> inputs_;
  std::size_t done_ = 0;
  bool is_finished_ = false;
  std::uint64_t restarts_ = 0;
  std::uint64_t repeated_ = 0;
};

}  // namespace paxledger::sim
