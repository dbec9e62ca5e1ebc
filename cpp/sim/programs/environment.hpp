// What the simulated programs, their connections and the servers of one run share.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "sim/plan/profile.hpp"
#include "sim/run/event_queue.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

struct Environment {
  World& world;
  EventQueue& events;
  const Profile& profile;
  Prng prng;
  bool is_calm = false;   // The faults have ended, and the programs finish their work.
  std::string violation;  // The first broken rule, as "rule: what is wrong".

  // An event cannot be cancelled, so what it points to must last until the end of the run.
  void after(Duration delay, std::function<void()> event) {
    events.add(world.now() + delay, std::move(event));
  }
  [[nodiscard]] Duration draw_time(std::uint64_t us_max) {
    return std::chrono::microseconds(prng.between(1, us_max));
  }
  [[nodiscard]] Duration draw_latency() {
    return draw_time(is_calm ? 500 : profile.network.latency_us_max);
  }
  // An empty text reports nothing.
  void report(const std::string& text) {
    if (violation.empty()) violation = text;
  }
};

}  // namespace paxledger::sim
