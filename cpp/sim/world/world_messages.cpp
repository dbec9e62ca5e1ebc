// The blocks that have kept messages, and the checks that they stay on the disks.
//
// The rules:
//  - pin: no node prunes a block that has a kept message.
//  - ready: a node that says it has all kept messages has their blocks, unless it has not noticed
//    a damage yet.
#include <algorithm>

#include "base/try.hpp"
#include "disk/upkeep/upkeep.hpp"
#include "sim/world/describe.hpp"
#include "sim/world/world_node.hpp"

namespace paxledger::sim {

void World::check_pin(const Node& n, Height first) {
  const std::optional<Height> pin = history().messages().pin();
  if (!pin || first <= *pin || n.forged) return;
  safety_.violated("pin", n.id,
                   "prunes the blocks below " + std::to_string(first.value()) +
                       ", although block " + std::to_string(pin->value()) + " has a kept message");
}

// The blocks above its snapshot are those that the node applies itself.
void World::check_readiness(const Node& n) {
  const std::set<Height>& needed = history().messages().blocks();
  const Height snapshot = n.disk.snapshot();
  if (needed.empty() || *needed.begin() > snapshot || n.disk.was_ever_damaged()) return;
  const Inventory files = n.disk.inventory();
  for (const Height height : needed) {
    if (height > snapshot || files.blocks.contains(height)) continue;
    return safety_.violated("ready", n.id,
                            "says that it has all kept messages, but lacks block " +
                                std::to_string(height.value()) + ": " + files.text());
  }
}

void World::ask_to_free(NodeId id, Height first) {
  if (running(id)) node(id).host->ask_to_free(first);
}

bool World::has_last_copy_of_message(NodeId id) const {
  const std::set<Height>& needed = history().messages().blocks();
  // Until a snapshot covers a block, the replicas keep it.
  const auto end = needed.upper_bound(checkpoints_.logged());
  std::vector<Height> rare(needed.begin(), end);
  for (const auto& other : nodes_) {
    if (other->id == id || rare.empty()) continue;
    const Inventory files = other->disk.inventory();
    std::erase_if(rare, [&files](Height height) { return files.has_synced(height); });
  }
  return !rare.empty();
}

Result<void> World::read_kept_messages(NodeId id) {
  Node& n = node(id);
  if (!n.disk.flush_blocks()) return *n.disk.failure();
  const auto read_all = [&]() -> Result<void> {
    for (const Height height : history().messages().blocks()) {
      if (height > n.replica->applied().height()) break;
      ASSIGN_OR_RETURN(blocks, n.disk.upkeep().read_blocks(height, 1));
      invariant(!blocks.empty(), "a node gives a block that it has, or an error");
      safety_.block_read(id, height, blocks.front());
    }
    return {};
  };
  auto read = read_all();
  follow_upkeep(n);
  return read;
}

}  // namespace paxledger::sim
