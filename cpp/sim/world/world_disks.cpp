// The disks of the nodes, and how nodes go down and start again.
#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "sim/world/describe.hpp"
#include "sim/world/world_node.hpp"

namespace paxledger::sim {

// --- disks ----------------------------------------------------------------------------------

void World::set_instant_disk(NodeId id, bool instant) {
  node(id).instant_disk = instant;
  if (instant && running(id)) settle(node(id));
}

bool World::lacks_lost_blocks(NodeId id) const {
  return node(id).disk.synced() < node(id).needs;
}

void World::complete_writes(NodeId id, std::size_t count) {
  Node& n = node(id);
  if (!n.disk.writing() && !n.disk.full()) return;
  std::optional<Ticket> last;
  std::uint64_t bytes = 0;
  for (engine::Persist& write : n.disk.complete_writes(count)) {
    n.log_position = n.disk.log_position();
    for (const auto& record : write.records) safety_.record_durable(id, record);
    for (auto& envelope : write.send_after) leave(n, std::move(envelope));
    if (last && write.ticket <= *last) {
      safety_.violated("durable", id, "tickets do not rise");
    }
    last = write.ticket;
    bytes += value_bytes_of(write);
  }
  promptness_.is_durable(id, bytes, !n.disk.writing(), local_now(n));
  if (end_if_failed(n)) return;
  tell_disk(n);
  if (!last) return;
  note({.kind = Event::Kind::durable, .node = id, .id = last->value()}, [&] {
    return name(id) + " log is durable through ticket " + std::to_string(last->value());
  });
  if (n.replica) step(n, {engine::Persisted{*last, wall(n)}});
}

void World::serve_load(NodeId id) {
  Node& n = node(id);
  if (n.loads.empty() || !n.replica) return;
  const engine::LoadBlocks load = n.loads.front();
  n.loads.pop_front();
  auto blocks = n.disk.load(load.first, load.bytes_max);
  if (end_if_failed(n)) return;
  if (!blocks) {
    const Error& error = blocks.error();
    if (error.code != ErrorCode::pruned) {
      note_fault(n.id, error.code == ErrorCode::damaged ? "repair" : "read failed",
                 "node " + name(n.id) + ": " + error.message);
    }
    // A peer that meets a hole gets a snapshot, if that is higher; or it asks another node.
    const bool is_covered = error.code == ErrorCode::damaged && status(id).snapshot >= load.first;
    if (error.code != ErrorCode::pruned && !is_covered) return;
    return step(n, {engine::BlocksLoaded{.to = load.to, .first = load.first, .pruned = true}});
  }
  Height height = load.first;
  for (const SharedBytes& block : *blocks) {
    if (!n.forged) safety_.block_read(id, height, block);
    height = height.next();
  }
  step(n, {engine::BlocksLoaded{load.to, load.first, std::move(*blocks)}});
}

void World::serve_sync(NodeId id) {
  Node& n = node(id);
  if (!std::exchange(n.wants_sync, false)) return;
  sync_blocks(id);
  if (!n.replica) return;
  if (n.disk.full()) {
    n.wants_sync = true;
    if (listeners_.sync_asked) listeners_.sync_asked(id);
    return;
  }
  step(n, {engine::BlocksSynced{n.disk.synced()}});
}

void World::sync_blocks(NodeId id) {
  Node& n = node(id);
  if (n.replica) n.disk.store_peer_log_positions(n.replica->sightings());
  n.disk.sync_blocks();
  if (!end_if_failed(n)) tell_disk(n);
}

// Reports a raised directory, and a full disk or that there is room again.
void World::tell_disk(Node& n) {
  tell_directory(n);
  const bool full = n.disk.full();
  if (!n.replica || std::exchange(n.told_full, full) == full) return;
  note_fault(n.id, full ? "disk full" : "disk has room",
             "the disk of node " + name(n.id) + (full ? " is full" : " has room again"));
  if (full && listeners_.write_begun) listeners_.write_begun(n.id);
  step(n, {engine::DiskChanged{.backlogged = false, .full = full}});
}

// In production the process ends with exit code 74.
bool World::end_if_failed(Node& n) {
  if (!n.disk.failure() || !n.replica) return false;
  note_fault(n.id, "disk failed", "node " + name(n.id) + " ends: " + n.disk.failure()->message);
  go_down(n);
  n.disk.kill(nullptr);
  if (listeners_.process_ended) listeners_.process_ended(n.id);
  return true;
}

// The caller's duty: the wrong blocks are quarantined, and the node starts again from the rest.
void World::repair(Node& n, const std::string& reason) {
  const Height known = n.replica->applied().height();
  note_fault(n.id, "crash", "node " + name(n.id) + " crashes");
  go_down(n);
  n.disk.crash(nullptr);
  start(n, {reason, known});
}

void World::reopen(Node& n, const Repair& repair) {
  n.disk.sync_blocks();
  note_fault(n.id, "kill", "node " + name(n.id) + " closes its files");
  go_down(n, true);
  n.disk.kill(nullptr);
  start(n, repair);
}

// --- faults ---------------------------------------------------------------------------------

void World::go_down(Node& n, bool is_reopening) {
  if (listeners_.replica_ends) listeners_.replica_ends(n.id, is_reopening);
  n.replica.reset();
  n.deadline = Instant::never();
  n.loads.clear();
  n.tasks.clear();
  n.wants_sync = n.told_full = n.corrupt_memory = false;
  n.paused = false;
  n.waiting.clear();
  std::erase_if(open_, [&](const auto& entry) { return entry.second.node == n.id; });
}

void World::crash(NodeId id, Prng* chaos, std::optional<SimulatedDisk::Unsynced> unsynced) {
  Node& n = node(id);
  if (!n.replica) return;
  note_fault(id, "crash", "node " + name(id) + " crashes");
  go_down(n);
  n.disk.crash(chaos, unsynced);
}

void World::kill(NodeId id, Prng* chaos) {
  Node& n = node(id);
  if (!n.replica) return;
  note_fault(id, "kill", "the process of node " + name(id) + " ends");
  go_down(n);
  n.disk.kill(chaos);
  if (listeners_.process_ended) listeners_.process_ended(id);
}

void World::restart(NodeId id) {
  Node& n = node(id);
  if (!n.replica) start(n, {});
}

void World::start(Node& n, const Repair& repair) {
  const NodeId id = n.id;
  engine::Settings settings;
  settings.self = id;
  settings.cluster = cluster_;
  settings.timing = options_.timing;
  settings.limits = options_.limits;
  settings.work_bits = options_.work_bits;
  settings.program_version = n.program;
  settings.id_base = options_.id_base;
  settings.is_preferred = std::ranges::count(options_.preferred, id.value()) > 0;
  const Seed seed{options_.seed.value * 1'000'003 + std::uint64_t{id.value()} * 1009 + n.starts};
  n.starts += 1;
  n.role = engine::Role::follower;
  n.overdue_fires = 0;
  if (n.starts > 1) {
    n.restarted_at = now_;
    note_fault(id, "start", "node " + name(id) + " starts");
  }
  auto recovered = n.disk.start();
  if (!recovered) {
    note_fault(id, "cannot start", "node " + name(id) + " ends: " + recovered.error().message);
    return;
  }
  for (const auto& notice : n.disk.notices()) {
    note({.kind = Event::Kind::notice, .node = id, .name = "storage"},
         [&] { return name(id) + " storage: " + notice.text; });
  }
  safety_.recovered(id, n.disk.remembered(), *recovered);
  checkpoints_.has_snapshot(id, recovered->snapshot);
  check_history_is_kept(n);
  if (recovered->snapshot >= n.forged_from) n.forged = false;  // it has installed that of a peer
  if (repair.checks_state) recovered->applied.check_state();
  const storage::Identity& identity = n.disk.identity();
  settings.incarnation = n.incarnation = identity.incarnation;
  safety_.started({id, n.incarnation}, recovered->applied.height(), recovered->durable.promised);
  // Some writes may be durable although this was not reported.
  for (const auto& [slot, accepted] : recovered->durable.accepted) {
    safety_.record_durable(id, paxos::AcceptRecord{accepted.ballot, slot, accepted.value});
  }
  if (!repair.reason.empty()) {
    recovered->damage = repair.reason + (recovered->damage.empty() ? "" : "; " + recovered->damage);
  }
  recovered->repair_through = std::max(recovered->repair_through, repair.through);
  n.votes_from = height_of(recovered->log_complete_above);
  n.needs = recovered->repair_through;
  if (recovered->log_complete_above > slot_of(recovered->applied.height())) {
    n.needs = std::max(n.needs, height_of(recovered->log_complete_above));
  }
  promptness_.started(id);
  n.log_position = 0;
  n.directory = n.disk.version();
  versions_.has_directory({id, n.incarnation}, n.directory);
  if (n.directory > n.program) {
    note_fault(id, "cannot start", "node " + name(id) + " ends: its program is too old");
    return n.disk.kill(nullptr);
  }
  const bool founds = !identity.founders.empty() && recovered->applied.height() == Height(0);
  n.replica.emplace(founds ? first_ : paxos::Membership::unknown(nodes()), settings,
                    std::move(*recovered), seed, local_now(n));
  n.host = std::make_unique<UpkeepHost>(*this, n);
  check_node(n);
  n.deadline = n.to_world(n.replica->next_deadline());
}

void World::wipe(NodeId id) {
  crash(id, nullptr);
  node(id).disk.wipe();
  node(id).forged = node(id).forged_snapshot = false;
  note_fault(id, "lose disk", "node " + name(id) + " loses its disk");
}

void World::forge(NodeId id, Height from) {
  Node& n = node(id);
  invariant(!n.replica, "history is forged while the node is down");
  n.disk.forge_blocks(from, history());
  n.forged_from = from;
  n.forged = true;
  accusations_allowed_ = true;
  note_fault(id, "forge", "the blocks of node " + name(id) + " are rewritten");
}

}  // namespace paxledger::sim
