// The operator of a run. It overwrites secrets and prunes them, has nodes verify their files, and
// reads their history.
#pragma once

#include "base/prng.hpp"
#include "sim/plan/profile.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

// The operator sends each command once, so that no retry brings a pruned secret back. The World
// checks what comes of it.
class Operator {
 public:
  Operator(const WorkProfile& work, Prng prng) : work_(work), prng_(prng) {}

  [[nodiscard]] bool has_work() const { return work_.prunes_permille + work_.audits_permille > 0; }
  // Takes one turn, and returns the time until the next.
  Duration wake(World& world);
  // Without a session, it opens one instead.
  void prune(World& world, Height first);
  // Returns whether the request was its own.
  bool answered(const Answered& answered);

 private:
  void send(World& world, const kv::Operation& operation);
  void audit(World& world);

  WorkProfile work_;
  Prng prng_;
  SessionId session_;
  Sequence sequence_;
  RequestKey request_;
  std::uint64_t secrets_ = 0;
};

}  // namespace paxledger::sim
