// Writes the snapshots that the replica hands over, and asks it for those that the node needs.
#pragma once

#include "disk/upkeep/context.hpp"

namespace paxledger::upkeep {

class Snapshotter {
 public:
  explicit Snapshotter(Context& context) : context_(context) {}

  // Precondition: the blocks and the history are durable up to the copy.
  void add(const engine::StateCopy& copy) { next_ = copy; }
  // Call it at each tick.
  void ask_if_needed();
  Task<> run();

 private:
  Result<std::uint64_t> write(engine::StateCopy copy);
  void on_failure(Height height, const Error& error);

  Context& context_;
  std::optional<engine::StateCopy> next_;
  std::optional<Instant> failed_at_;
};

}  // namespace paxledger::upkeep
