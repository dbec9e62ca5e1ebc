// Clients that send the commands of etcd fronts, and of the administrators who look after them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "sim/plan/profile.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

// Each front has an owner of its own, and sends one command at a time, at times to two nodes. The
// model (sim/checks/model.hpp) judges the results.
class Fronts {
 public:
  Fronts(const WorkProfile& work, Prng prng) : work_(work), prng_(prng), fronts_(work.fronts) {}

  void wake(World& world);
  // Returns whether the request was that of a front.
  bool answered(const Answered& answered);

 private:
  struct Front {
    SessionId session;
    Sequence sequence;
    std::string command;  // that has no result yet
    RequestKey request;   // under way
    Instant asked_until;
  };

  void ask(std::size_t index, World& world);
  [[nodiscard]] std::string draw_command(const Front& front, const World& world);

  WorkProfile work_;
  Prng prng_;
  std::vector<Front> fronts_;
  std::uint64_t begun_ = 0;
};

}  // namespace paxledger::sim
