// Clients that follow a range from node to node. The world compares each page with the model, and
// each page begins where the last one ended. So a watcher sees exactly the changes of the model.
#pragma once

#include <string>
#include <vector>

#include "base/prng.hpp"
#include "sim/plan/profile.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

class Watchers {
 public:
  Watchers(const WorkProfile& work, Prng prng);

  // With `finishing`, they stop once they have seen all changes so far.
  void wake(World& world, bool finishing);
  // Returns whether the request was theirs.
  bool answered(const Answered& answered, const World& world);
  [[nodiscard]] bool idle() const;

 private:
  struct Watcher {
    kv::ChangeQuery query;
    RequestKey request;  // under way
    Instant asked_until;
    std::uint64_t pruned = 0;  // answers in a row
  };

  [[nodiscard]] bool is_done(const Watcher& watcher) const {
    return last_ && watcher.query.from && watcher.query.from->revision > *last_;
  }

  WorkProfile work_;
  Prng prng_;
  std::vector<Watcher> watchers_;
  std::optional<Revision> last_;  // that they must see
};

}  // namespace paxledger::sim
