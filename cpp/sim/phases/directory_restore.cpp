#include "sim/phases/directory_restore.hpp"

#include <algorithm>
#include <utility>

#include "sim/world/describe.hpp"

namespace paxledger::sim {
namespace {

constexpr Duration kSightingLimit = std::chrono::seconds(20);

}  // namespace

void Simulation::DirectoryRestore::run() {
  const auto& nodes = world_.nodes();
  const auto is_damaged = [this](NodeId node) { return world_.disk(node).is_damaged(); };
  if (nodes.size() < 3 || std::ranges::any_of(nodes, is_damaged)) return;
  run_.await_steady_leader();
  if (run_.failed()) return;
  const NodeId restored = draw_node();
  world_.kill(restored, nullptr);
  auto copy = world_.disk(restored).disk().copy();
  world_.restart(restored);
  await_peer_log_position(restored);
  if (run_.failed()) return;
  const Incarnation before = world_.disk(restored).identity().incarnation;
  world_.kill(restored, nullptr);
  world_.restore(restored, std::move(copy));
  const NodeId other = restored == nodes.front() ? nodes.back() : nodes.front();
  // The others may have to remember it across a restart.
  const bool restarts_all = prng_.chance(1, 2);
  for (const NodeId node : nodes) {
    if (node == restored) continue;
    world_.sync_blocks(node);
    if (!restarts_all) continue;
    world_.kill(node, nullptr);
    world_.restart(node);
  }
  world_.restart(restored);
  (void)run_.request(other, Operation::Kind::remove, "key0", {}, kWriteTimeout);
  probes_.restart();
  run_.wait_for("20 election timeouts after a disk was put back",
                2 * run_.recovery_limit(world_.history().height().value()), [&](auto* why) {
                  probes_.send_reads();
                  if (world_.disk(restored).identity().incarnation == before) {
                    *why = "node " + name(restored) + " has not found out";
                  }
                  return why->empty() && probes_.serves(why);
                });
}

// Writes until each peer has seen a vote of the node that the copy lacks.
void Simulation::DirectoryRestore::await_peer_log_position(NodeId seen) {
  const std::uint64_t copied = world_.disk(seen).log_position();
  Instant writes_at = world_.now();
  probes_.restart();
  run_.wait_for("long after a disk was copied", kSightingLimit, [&](auto* why) {
    probes_.send_reads();
    for (const NodeId node : world_.nodes()) {
      const auto& sightings = world_.replica(node).sightings();
      if (node == seen || (sightings.contains(seen) && sightings.at(seen).log_position > copied)) {
        continue;
      }
      *why = "node " + name(node) + " has seen no new vote of node " + name(seen);
    }
    if (!why->empty() && world_.now() >= writes_at) {
      writes_at = world_.now() + profile_.options.timing.election_timeout;
      (void)run_.request(seen, Operation::Kind::remove, "key0", {}, kWriteTimeout);
    }
    return why->empty() && probes_.serves(why);
  });
}

}  // namespace paxledger::sim
