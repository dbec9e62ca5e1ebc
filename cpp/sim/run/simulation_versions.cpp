// Phases at the end of some runs: all nodes get the newest program, and the cluster must raise its
// version. Then the directory of a node is put back, and the node must find out before it votes.
#include <algorithm>

#include "sim/run/simulation.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {
namespace {

constexpr Duration kVersionsWriteTimeout = std::chrono::milliseconds(1500);
constexpr Duration kRestoreLimit = std::chrono::seconds(20);
// Each takes a megabyte of memory until the end of the run.
constexpr std::uint64_t kLargeWritesMax = 4;
constexpr const char* kLargeKey = "huge";

}  // namespace

void Simulation::install(NodeId node, Version program, Prng* chaos) {
  hosts_[node].held.clear();
  world_->kill(node, chaos);
  world_->set_paused(node, false);
  world_->install(node, program);
  start_node(node);
}

// As an operator would, once a node says that its program is too old.
void Simulation::upgrade_left_behind() {
  for (const NodeId node : world_->nodes()) {
    if (world_->program(node) < world_->versions().newest()) install(node, kv::kVersionMax);
  }
}

bool Simulation::write_large(NodeId node) {
  // On a slow link it would take longer than any run.
  const bool fits = !plan_.profile.faults.slow_links &&
                    plan_.profile.network.bytes_per_second == 0 &&
                    plan_.profile.options.limits.data_bytes_max == 0;
  if (!fits || !world_->running(node) || world_->history().versions().contains(kLargeKey)) {
    return false;
  }
  if (!calm_ && ++large_writes_ > kLargeWritesMax) return false;
  (void)request(node, Operation::Kind::put, kLargeKey,
                std::string(kv::kFirstVersionValueBytesMax + 1, 'x'), kVersionsWriteTimeout);
  return true;
}

void Simulation::await_upgrade() {
  const auto& nodes = world_->nodes();
  for (const NodeId node : nodes) {
    if (world_->program(node) == kv::kVersionMax) continue;
    if (!plan_.profile.faults.versions) return;
    install(node, kv::kVersionMax);
  }
  probed_.clear();
  wait_for("10 election timeouts after the last upgrade",
           recovery_limit(world_->history().height().value()), [this](auto* why) {
             probe_all();
             if (world_->versions().newest() < kv::kVersionMax) *why = "the version has not risen";
             return why->empty() && serves(why);
           });
  if (failed() || !plan_.profile.faults.versions || !timing_.chance(1, 8)) return;
  const NodeId asked = nodes[timing_.below(nodes.size())];
  Instant asks_at = world_->now();
  wait_for("long after the version has risen", kRestoreLimit, [&](auto* why) {
    probe_all();
    if (world_->now() >= asks_at) {
      asks_at = write_large(asked) ? world_->now() + kVersionsWriteTimeout : Instant::never();
    }
    const bool is_written = world_->history().versions().contains(kLargeKey);
    if (!is_written && asks_at != Instant::never()) *why = "a large value is refused";
    return why->empty() && serves(why);
  });
}

// Writes until each peer has seen a vote of the node that the copy lacks.
void Simulation::await_peer_log_position(NodeId seen) {
  const std::uint64_t copied = world_->disk(seen).log_position();
  Instant writes_at = world_->now();
  probed_.clear();
  wait_for("long after a disk was copied", kRestoreLimit, [&](auto* why) {
    probe_all();
    for (const NodeId node : world_->nodes()) {
      const auto& sightings = world_->replica(node).sightings();
      if (node == seen || (sightings.contains(seen) && sightings.at(seen).log_position > copied)) {
        continue;
      }
      *why = "node " + name(node) + " has seen no new vote of node " + name(seen);
    }
    if (!why->empty() && world_->now() >= writes_at) {
      writes_at = world_->now() + plan_.profile.options.timing.election_timeout;
      (void)request(seen, Operation::Kind::remove, "key0", {}, kVersionsWriteTimeout);
    }
    return why->empty() && serves(why);
  });
}

void Simulation::await_restore() {
  const auto& nodes = world_->nodes();
  const auto is_damaged = [this](NodeId node) { return world_->disk(node).is_damaged(); };
  if (nodes.size() < 3 || std::ranges::any_of(nodes, is_damaged)) return;
  if (world_->versions().newest() == kFirstVersion) return;
  await_steady_leader();
  if (failed()) return;
  const NodeId restored = nodes[timing_.below(nodes.size())];
  world_->kill(restored, nullptr);
  auto copy = world_->disk(restored).disk().copy();
  world_->restart(restored);
  await_peer_log_position(restored);
  if (failed()) return;
  const Incarnation before = world_->disk(restored).identity().incarnation;
  world_->kill(restored, nullptr);
  world_->restore(restored, std::move(copy));
  const NodeId other = restored == nodes.front() ? nodes.back() : nodes.front();
  // The others may have to remember it across a restart.
  const bool restarts_all = timing_.chance(1, 2);
  for (const NodeId node : nodes) {
    if (node == restored) continue;
    world_->sync_blocks(node);
    if (!restarts_all) continue;
    world_->kill(node, nullptr);
    world_->restart(node);
  }
  world_->restart(restored);
  (void)request(other, Operation::Kind::remove, "key0", {}, kVersionsWriteTimeout);
  probed_.clear();
  wait_for("20 election timeouts after a disk was put back",
           2 * recovery_limit(world_->history().height().value()), [&](auto* why) {
             probe_all();
             if (world_->disk(restored).identity().incarnation == before) {
               *why = "node " + name(restored) + " has not found out";
             }
             return why->empty() && serves(why);
           });
}

}  // namespace paxledger::sim
