// Decides which kept messages the leader carries. It only computes.
//
// Carrying the messages below a height costs their bytes, and lets the blocks below it go. The plan
// takes the height at which the blocks exceed twice those bytes by the most, if that is more than a
// file. Afterwards the pin holds back at most twice the kept bytes and a file, and a dense backlog
// stays where it is. A prune needs all messages below its height carried, whatever that gains.
#pragma once

#include <string>
#include <vector>

#include "core/kv/runs/run_list.hpp"
#include "disk/storage/blocks/block_store.hpp"

namespace paxledger::upkeep {

// The kept messages in the blocks that some node wants to prune.
struct OldMessages {
  struct List {
    std::string name;
    kv::NumberRange numbers;  // from the first old message to the last
  };
  // Blocks that go together: a file, or its part below the height of a prune.
  struct Stretch {
    Height end;                     // the block after it
    std::uint64_t bytes = 0;        // of its blocks
    std::uint64_t carry_bytes = 0;  // of the commands that would carry its messages
  };

  std::vector<List> lists;
  std::vector<Stretch> stretches;  // rising, from that of the pin on
};

// Returns the stretches from `pin` on that end by `wanted`, or by `asked`.
[[nodiscard]] std::vector<OldMessages::Stretch> stretches_of(
    const storage::BlockStore::Extent& extent, Height pin, Height wanted, Height asked);
// Finds the lists with messages below `end`, and adds the messages to the stretches.
[[nodiscard]] OldMessages find_old_messages(const kv::Tree& tree, Height end,
                                            std::vector<OldMessages::Stretch> stretches);

struct CarryLimits {
  Height asked;                  // the first block that a prune is to keep, or 0
  std::uint64_t file_bytes = 0;  // of a block file
  std::uint64_t room_bytes = 0;  // that all disks can spare
};
struct CarryPlan {
  Height end;                       // Carry the messages below this block; 0: none.
  std::uint64_t gain_bytes = 0;     // by which the blocks exceed twice the carried bytes
  std::uint64_t lacking_bytes = 0;  // of the room for a better plan
};
[[nodiscard]] CarryPlan plan_carry(const OldMessages& old, const CarryLimits& limits);

}  // namespace paxledger::upkeep
