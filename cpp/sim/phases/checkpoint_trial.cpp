#include "sim/phases/checkpoint_trial.hpp"

#include <string>

#include "sim/world/describe.hpp"

namespace paxledger::sim {

void Simulation::CheckpointTrial::run(bool changes_state) {
  if (world_.checkpoints().replayed().checkpoint_height() == Height(0)) return;
  await_checkpoint();
  if (!run_.failed() && changes_state) run_.await_rest();
  if (!run_.failed() && changes_state) await_rebuild();
  if (!run_.failed()) verify_files();
}

void Simulation::CheckpointTrial::await_checkpoint() {
  probes_.restart();
  run_.wait_for("10 election timeouts after proofs were asked for", run_.recovery_limit(0),
                [this](auto* why) {
                  probes_.send_proofs();
                  if (world_.checkpoints().replayed().open_checkpoint())
                    *why = "a checkpoint stays open";
                  return why->empty() && probes_.serves(why);
                });
}

// The state of one node changes, in memory or in its snapshot. It must find out by the next
// checkpoint.
void Simulation::CheckpointTrial::await_rebuild() {
  const NodeId wrong = draw_node();
  const NodeDisk& disk = world_.disk(wrong);
  if (disk.snapshot() > Height(0) && !disk.is_damaged() && prng_.chance(1, 2)) {
    world_.kill(wrong, nullptr);
    world_.forge_snapshot(wrong, "key0");
    world_.restart(wrong);
  } else {
    world_.corrupt_memory(wrong);
  }
  Instant asks_at = world_.now();
  const Duration limit = 2 * run_.recovery_limit(world_.history().height().value());
  run_.wait_for("20 election timeouts after a state was changed", limit, [&](auto* why) {
    probes_.send_proofs();
    if (!world_.has_wrong_state(wrong)) return probes_.serves(why);
    *why = "node " + name(wrong) + " has not found out";
    (void)world_.read(wrong, "key0", kv::Consistency::local, Probes::kTimeout);
    if (world_.now() < asks_at || probes_.are_open()) return false;
    // A proof after a write needs a new checkpoint.
    asks_at = world_.now() + profile_.options.timing.election_timeout;
    (void)run_.request(wrong, Operation::Kind::put, "key1", "later", Probes::kTimeout);
    probes_.restart();
    return false;
  });
  if (!run_.failed()) await_checkpoint();
}

// What pruning and installing have left must verify.
void Simulation::CheckpointTrial::verify_files() {
  const NodeId node = draw_node();
  if (world_.disk(node).is_damaged()) return;
  const std::string damage = world_.disk(node).find_damage();
  if (!damage.empty())
    run_.fail(RunVerdict::correctness, "damage: node " + name(node) + ": " + damage);
}

}  // namespace paxledger::sim
