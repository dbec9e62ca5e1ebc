// The background work of the nodes: hashing, fetching snapshots, and the jobs of the upkeep.
#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "sim/world/describe.hpp"
#include "sim/world/world_node.hpp"

namespace paxledger::sim {

void World::add_task(Node& n, Task task) {
  n.tasks.emplace(++next_task_, std::move(task));
  if (listeners_.task_added) listeners_.task_added(n.id, next_task_);
}

void World::add_job(Node& n, Duration delay, Task task) {
  if (!n.replica) return;  // The disk writes its last blocks while the node ends.
  n.tasks.emplace(++next_task_, std::move(task));
  if (listeners_.job_added) listeners_.job_added(n.id, next_task_, delay);
}

void World::add_tasks(Node& n, engine::Output& out) {
  if (out.hash) {
    add_task(n, [this, &n, copy = std::move(*out.hash)] { return hash_state(n, copy); });
  }
  if (out.snapshot) {
    add_task(n, [this, &n, copy = std::move(*out.snapshot)] {
      write_snapshot(n, copy);
      return std::nullopt;
    });
  }
  for (const engine::LoadSnapshot& load : out.snapshot_loads) {
    add_task(n, [&n, load]() -> std::optional<engine::Input> {
      const Height before = n.disk.snapshot();
      auto piece = n.disk.load_piece(load.height, load.offset);
      if (piece) return engine::SnapshotLoaded{load.to, std::move(*piece)};
      if (n.disk.snapshot() == before) return std::nullopt;
      return engine::SnapshotsChanged{n.disk.snapshot()};
    });
  }
  if (out.snapshot_piece) {
    add_task(n, [&n, piece = std::move(*out.snapshot_piece)]() -> std::optional<engine::Input> {
      n.received = piece.height;
      const auto next = n.disk.store_piece(piece);
      if (!next) return std::nullopt;
      return engine::SnapshotStored{piece.height, *next};
    });
  }
}

void World::run_task(NodeId id, std::uint64_t number, Prng* chaos) {
  Node& n = node(id);
  const auto task = n.tasks.extract(number);
  if (task.empty()) return;
  std::optional<engine::Input> result;
  const auto work = [&] { result = task.mapped()(); };
  if (chaos == nullptr) {
    work();
  } else if (n.disk.interrupt(work, *chaos)) {
    if (!n.disk.has_received()) n.host->check();
    return chaos->chance(2, 3) ? crash(id, chaos) : kill(id, chaos);
  }
  if (!n.disk.has_received()) n.host->check();
  if (end_if_failed(n)) return;
  if (n.disk.has_received()) {
    // A forged snapshot may have any version.
    if (!accusations_allowed_) report_violation(n, versions_.stores(n.received, n.directory));
    note_task(n, "install", "installs the snapshot of height", n.disk.snapshot());
    return reopen(n,
                  {.through = std::max(n.replica->applied().height(), status(id).repair_through)});
  }
  if (result) step(n, {std::move(*result)});
  tell_disk(n);
}

void World::note_task(const Node& n, std::string_view kind, const char* text, Height height) {
  note({.kind = Event::Kind::notice, .node = n.id, .name = kind, .slot = slot_of(height)},
       [&] { return name(n.id) + " " + text + " " + std::to_string(height.value()); });
}

// Nodes do not check signatures, so any bytes will do. A new disk has a new key.
engine::StateHashed World::hash_state(Node& n, const engine::StateCopy& copy) {
  ledger::Checkpoint checkpoint = copy.record.checkpoint;
  checkpoint.state = copy.tree.digest();
  hash_.add(checkpoint.state.view());
  note_task(n, "hash", "hashes and signs its state of height", copy.height());
  const std::string complaint = checkpoints_.compare(checkpoint);
  if (complaint.empty()) checkpoints_.signs(n.id, copy.height());
  if (!n.forged && !has_wrong_state(n.id)) report_violation(n, complaint);
  std::string key = name(n.id) + "." + std::to_string(n.incarnation.value());
  key.resize(ledger::kPublicKeyBytes, ' ');
  return {checkpoint, {n.id, key, key + key}};
}

void World::write_snapshot(Node& n, const engine::StateCopy& copy) {
  ledger::Checkpoint checkpoint = copy.record.checkpoint;
  checkpoint.state = copy.tree.digest();
  if (!n.forged) report_violation(n, checkpoints_.compare(checkpoint));
  n.host->write_snapshot(copy);
}

// A node that has got the snapshot of a peer copies the older blocks later.
void World::check_history_is_kept(const Node& n) {
  const Height first = n.disk.first_block();
  // Without the record, the next start would take the earlier blocks for lost.
  if (first > Height(1) && n.disk.inventory().first_block != first) {
    safety_.violated("pruning", n.id,
                     "has not recorded that its blocks begin at " + std::to_string(first.value()));
  }
  if (options_.disk.prunes()) {
    // A crash may have hidden a pruning from the host.
    if (first > n.received.next()) pruned_below_ = std::max(pruned_below_, first);
    return;
  }
  if (first <= first_kept() || n.received > Height(0)) return;
  safety_.violated("pruning", n.id, "gives up blocks although it is to keep all");
}

// --- wrong states -----------------------------------------------------------------------------

void World::rebuild_state(Node& n, Height at) {
  note_task(n, "rebuild", "gives up its state of height", at);
  if (!n.forged && !has_wrong_state(n.id)) {
    safety_.violated("state", n.id, "gives up a correct state");
  }
  n.disk.quarantine_snapshots(at);
  if (end_if_failed(n)) return;
  n.forged_snapshot = false;
  reopen(n, {.reason = "its state is not that of the majority",
             .through = n.replica->applied().height(),
             .checks_state = true});
}

void World::corrupt_memory(NodeId id) {
  Node& n = node(id);
  const_cast<kv::StateMachine&>(n.replica->applied().store()).put_state("corrupt", "memory");
  n.corrupt_memory = accusations_allowed_ = true;
  note_fault(id, "corrupt", "the state of node " + name(id) + " changes in memory");
}

void World::forge_snapshot(NodeId id, const std::string& key) {
  Node& n = node(id);
  n.disk.forge_snapshot(key);
  n.forged_snapshot = accusations_allowed_ = true;
  note_fault(id, "forge", "the snapshot of node " + name(id) + " is rewritten");
}

bool World::has_wrong_state(NodeId id) const {
  return node(id).corrupt_memory || node(id).forged_snapshot;
}

}  // namespace paxledger::sim
