// Compares what the node holds with what it should keep.
//
// Nothing remembers a need: it follows from the stores, the prune mark and what the peers hold. So
// a restart, a pruning or a repair by hand can leave no stale one behind.
#pragma once

#include <vector>

#include "disk/upkeep/peers/peers.hpp"

namespace paxledger::upkeep {

struct Need {
  enum class Cause : std::uint8_t {
    damage,        // or a gap between two parts that the node has
    copy,          // The history of a peer begins earlier, or may.
    confirmation,  // The node has it from less than a majority.
    pruning,       // Pruning waits for this base. That is no hole.
  };

  Hole::Part part = Hole::Part::blocks;
  Cause cause = Cause::damage;
  HeightRange heights;         // for a base: its height, or 0 if the node needs none any more
  storage::FileDamage damage;  // for blocks
  bool is_missed = false;      // The node never had it: it took the snapshot of a peer instead.

  // Tells whether the node has lost something that it had.
  [[nodiscard]] bool is_loss() const { return cause == Cause::damage && !is_missed; }
};

// What an attempt to meet a need has come to.
enum class Outcome : std::uint8_t { progress, waiting, lost };

// Returns them in the order of the work: blocks, index, base, and the newest of each first.
[[nodiscard]] std::vector<Need> find_needs(const Context& context, const Peers& peers);

// Returns how long the repair rests after a step for this need. Kept messages are data, like keys,
// so their copy does not rest for clients.
[[nodiscard]] Duration pause_after_step(const Context& context, const Need& need, Instant began);

// Whether the node has all blocks from the first one through `last`, as far as it knows.
[[nodiscard]] bool can_derive(const Context& context, Height last);

// Returns a name for messages, such as "the blocks 5 to 9".
[[nodiscard]] std::string name_of(Hole::Part part, HeightRange heights);

}  // namespace paxledger::upkeep
