// How a simulation ends: everything is healed, progress is demanded, and the whole run is judged.
#include <algorithm>
#include <utility>

#include "sim/programs/programs.hpp"
#include "sim/run/lasting_faults.hpp"
#include "sim/run/leader_trial.hpp"
#include "sim/run/simulation.hpp"
#include "sim/run/timed_requests.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

namespace {

using std::chrono::duration_cast;
using std::chrono::milliseconds;

constexpr int kRecoveryElectionTimeouts = 10;
constexpr Duration kRecoverySlack = milliseconds(100);
// A node that is far behind may fetch block by block: question, reading, answer.
constexpr Duration kRecoveryPerMissingBlock = milliseconds(3);
constexpr Duration kClientsSettle = std::chrono::seconds(20);
constexpr Duration kProbeTimeout = milliseconds(1500);

}  // namespace

RunResult Simulation::finish(std::function<void()> poll) {
  poll_ = std::move(poll);
  // The phases with forgery and with slow links need their writes to succeed.
  const bool has_room = plan_.profile.options.limits.data_bytes_max == 0;
  const bool forges = plan_.profile.faults.forgery && has_room && world_->nodes().size() >= 3;
  if (!failed() && timed_ && !calm_ && plan_.profile.work.lasting_faults) {
    LastingFaults(*this).run(TimedRequests::patience_of(plan_.profile.options.timing));
  }
  if (!failed()) await_recovery();
  if (!failed()) await_clients();
  if (!failed()) await_upgrade();
  if (!failed()) await_history();
  if (!failed() && plan_.profile.faults.restores) await_restore();
  if (!failed() && plan_.profile.faults.slow_links && has_room) await_slow_links();
  if (world_->checkpoints().replayed().checkpoint_height() > Height(0)) {
    if (!failed()) await_checkpoint();
    if (!failed() && forges) await_rest();
    if (!failed() && forges) await_rebuild();
    if (!failed()) verify_files();
  }
  if (!failed() && forges) await_rest();
  if (!failed() && forges) {
    const NodeId behind = timing_.chance(1, 2) ? leave_one_behind() : kNobody;
    if (!failed()) await_exposure(behind);
  }
  if (programs_) programs_->judge(duplicated_);
  if (check()) {
    std::string complaint = clients_.verdict(world_->history(), duplicated_);
    if (!complaint.empty()) fail(RunVerdict::correctness, std::move(complaint));
  }
  if (!failed() && plan_.profile.faults.restores) await_successor();
  if (!failed() && plan_.profile.faults.restores) await_mirror();
  if (!failed() && plan_.profile.work.full_queue) await_full_queue();
  if (!failed() && plan_.profile.work.distance) await_distance();
  if (!failed() && plan_.profile.work.leader_trial) {
    LeaderTrial trial(*this);
    trial.run();
    trial.report_to(*this);
  }
  result_.profile = plan_.profile.describe();
  result_.height = world_->history().height().value();
  result_.answered = clients_.answered_count();
  for (const NodeId node : world_->nodes()) {
    if (world_->running(node)) result_.elections += world_->status(node).elections_started;
  }
  result_.excuses = world_->excuses().names();
  result_.trace_hash = world_->trace_hash();
  result_.simulated = now();
  return result_;
}

// --- waiting --------------------------------------------------------------------------------

// Runs until `goal` holds, and returns how long that took. If it does not hold within `limit`, the
// run has failed, and the failure says `when` it should have held and what was missing.
Duration Simulation::wait_for(const std::string& when, Duration limit,
                              const std::function<bool(std::string*)>& goal) {
  const Instant begin = world_->now();
  std::string why;
  do {
    if (poll_) poll_();
    upgrade_left_behind();
    restore_voters();
    const Instant until = world_->now() + milliseconds(5);
    while (next_event(until) && check()) {
    }
    if (failed()) return limit;
    world_->set_now(std::max(world_->now(), until));
    why.clear();
    if (goal(&why)) return world_->now() - begin;
  } while (world_->now() < std::max(begin, old_incarnation_heard_at_) + limit);
  fail(RunVerdict::liveness, "progress: " + when + ", " + why + describe_nodes());
  return limit;
}

std::string Simulation::describe_nodes() const {
  std::string text;
  for (const NodeId node : world_->nodes()) {
    text += "\n  " + name(node) + ": " +
            (world_->running(node) ? describe(world_->status(node)) : "down");
  }
  return text;
}

void Simulation::probe_all(bool with_proof) {
  // A node forgets its requests when it installs a snapshot.
  std::erase_if(probes_, [this](const auto& probe) {
    if (world_->is_open(probe.first)) return false;
    probed_.erase(probe.second);
    return true;
  });
  for (const NodeId node : world_->nodes()) {
    if (!world_->running(node) || !probed_.insert(node).second) continue;
    probes_[world_->next_request()] = node;
    if (with_proof) {
      (void)world_->prove(node, {.range = kv::KeyRange::of_prefix("key"), .bytes_max = 1000},
                          kProbeTimeout);
    } else {
      (void)world_->read(node, "key0", kv::Consistency::linearizable, kProbeTimeout);
    }
  }
}

void Simulation::restore_voters() {
  if (world_->now() < restores_from_) return;
  const auto& nodes = world_->nodes();
  for (const NodeId node : nodes) {
    if (!world_->running(node) || world_->replica(node).role() != engine::Role::leader) continue;
    if (world_->replica(node).membership().voters().size() == nodes.size()) continue;
    world_->change_voters(node, nodes, kProbeTimeout);
  }
}

// Whether the cluster serves: one leader, all nodes complete and at one height, and all answer
// reads.
bool Simulation::serves(std::string* why) const {
  const auto& nodes = world_->nodes();
  for (const NodeId node : nodes) {
    if (world_->running(node)) continue;
    *why = "node " + name(node) + " is down";
    return false;
  }
  const auto first = world_->status(nodes.front());
  std::size_t leaders = 0;
  for (const NodeId node : nodes) {
    const auto status = world_->status(node);
    leaders += status.role == engine::Role::leader ? 1 : 0;
    if (status.non_voting || status.repairing) {
      *why = "node " + name(node) + " is non-voting or repairing";
    }
    if (!(status.head == first.head)) *why = "node " + name(node) + " is at another height";
  }
  if (leaders != 1) *why = std::to_string(leaders) + " nodes lead";
  if (!probes_.empty() || probed_.size() != nodes.size()) *why = "a node does not serve reads";
  return why->empty();
}

Duration Simulation::recovery_limit(std::uint64_t missing_blocks) const {
  const Options& options = plan_.profile.options;
  if (options.disk.prunes() || operator_.has_work() || plan_.profile.faults.rot) {
    // A piece of a snapshot takes as long as a block.
    missing_blocks += world_->checkpoints().replayed().store().tree().encoded_bytes() /
                      options.disk.snapshot_piece_bytes;
  }
  return kRecoveryElectionTimeouts * options.timing.election_timeout + kRecoverySlack +
         static_cast<std::int64_t>(missing_blocks) * kRecoveryPerMissingBlock;
}

// --- without faults -------------------------------------------------------------------------

// The faults that are in effect stay.
void Simulation::end_random_faults() {
  calm_ = true;
  network_.calm_down();
  faults_->stop();
  if (programs_) programs_->hold_back();
}

void Simulation::await_recovery() {
  end_random_faults();
  if (timed_) timed_->stop();
  heal();
  // A node starts again if bits of its disk flipped unseen, so that it finds and reports them now.
  for (const NodeId node : world_->nodes()) {
    if (!world_->disk(node).has_flipped_bits()) continue;
    world_->kill(node, nullptr);
    world_->restart(node);
  }
  // By then the leader knows who has lost a disk.
  restores_from_ = world_->now() + plan_.profile.options.timing.election_timeout * 3 / 2;
  clients_.finish();
  clients_held_ = false;
  std::uint64_t missing = 0;
  for (const NodeId node : world_->nodes()) {
    if (!world_->running(node)) continue;
    const Height height = world_->replica(node).applied().height();
    missing = std::max(missing, world_->history().height().value() - height.value());
  }
  const Duration taken = wait_for("10 election timeouts after everything was healed",
                                  recovery_limit(missing), [this](auto* why) {
                                    probe_all();
                                    return serves(why);
                                  });
  const Duration election = plan_.profile.options.timing.election_timeout;
  result_.recovery_ms = static_cast<std::uint64_t>(duration_cast<milliseconds>(taken).count());
  result_.recovery_election_timeouts =
      static_cast<double>(taken.count()) / static_cast<double>(election.count());
}

// Clients whose request went down with a node notice it only when it times out.
void Simulation::await_clients() {
  const auto have_finished = [this](std::string* why) {
    if (programs_) *why = programs_->finish();
    if (why->empty()) *why = clients_.unfinished();
    return why->empty();
  };
  // A watch waits at history that faults have destroyed, because an operator may put it back.
  // Ours accepts the loss after a while, and that must end the watch.
  const Duration operator_comes = now() + kClientsSettle / 2;
  bool accepts_loss = false;
  wait_for("long after everything was healed", kClientsSettle, [&](auto* why) {
    if (have_finished(why)) return true;
    accepts_loss = programs_ && world_->excuses().has_loss() && now() >= operator_comes;
    return accepts_loss;
  });
  if (failed() || !accepts_loss) return;
  await_prune(Height(UINT64_MAX));
  if (!failed()) wait_for("long after the lost history was pruned", kClientsSettle, have_finished);
}

void Simulation::await_checkpoint() {
  probed_.clear();
  wait_for("10 election timeouts after proofs were asked for", recovery_limit(0),
           [this](auto* why) {
             probe_all(true);
             if (world_->checkpoints().replayed().open_checkpoint())
               *why = "a checkpoint stays open";
             return why->empty() && serves(why);
           });
}

// What pruning and installing have left must verify.
void Simulation::verify_files() {
  const auto& nodes = world_->nodes();
  const NodeId node = nodes[timing_.below(nodes.size())];
  if (world_->disk(node).is_damaged()) return;
  const std::string damage = world_->disk(node).find_damage();
  if (!damage.empty()) fail(RunVerdict::correctness, "damage: node " + name(node) + ": " + damage);
}

// --- a wrong state --------------------------------------------------------------------------

// The state of one node changes, in memory or in its snapshot. It must find out by the next
// checkpoint.
void Simulation::await_rebuild() {
  const auto& nodes = world_->nodes();
  const NodeId wrong = nodes[timing_.below(nodes.size())];
  const NodeDisk& disk = world_->disk(wrong);
  if (disk.snapshot() > Height(0) && !disk.is_damaged() && timing_.chance(1, 2)) {
    world_->kill(wrong, nullptr);
    world_->forge_snapshot(wrong, "key0");
    world_->restart(wrong);
  } else {
    world_->corrupt_memory(wrong);
  }
  Instant asks_at = world_->now();
  const Duration limit = 2 * recovery_limit(world_->history().height().value());
  wait_for("20 election timeouts after a state was changed", limit, [&](auto* why) {
    probe_all(true);
    if (!world_->has_wrong_state(wrong)) return serves(why);
    *why = "node " + name(wrong) + " has not found out";
    (void)world_->read(wrong, "key0", kv::Consistency::local, kProbeTimeout);
    if (world_->now() < asks_at || !probes_.empty()) return false;
    // A proof after a write needs a new checkpoint.
    asks_at = world_->now() + plan_.profile.options.timing.election_timeout;
    (void)request(wrong, Operation::Kind::put, "key1", "later", kProbeTimeout);
    probed_.clear();
    return false;
  });
  if (!failed()) await_checkpoint();
}

// --- a forged history -----------------------------------------------------------------------
//
// When the cluster is at rest, the blocks of one node are rewritten. The node must find out,
// must not serve reads once it has seen that another node's history differs, and must hold the true
// history in the end.

// A node that lags might fetch rewritten blocks, since those of a peer need only link. So the
// clients stop, and every node confirms the newest block.
void Simulation::await_rest() {
  clients_stopped_ = true;
  wait_for("long after the clients have gone", kClientsSettle, [this](auto* why) {
    if (world_->checkpoints().replayed().open_checkpoint()) *why = "a checkpoint stays open";
    if (!world_->history().model().leases().empty()) *why = "a lease has not ended";
    for (const NodeId node : world_->nodes()) {
      if (confirmed_[node] < world_->history().height()) {
        *why = "node " + name(node) + " does not confirm the newest block";
      }
      if (world_->status(node).pending_requests > 0) *why = "requests are still pending";
    }
    return why->empty() && serves(why);
  });
}

// One node is down, or has lost its disk, while the others write. It has to fetch what it lacks
// when there are two histories.
NodeId Simulation::leave_one_behind() {
  const auto& nodes = world_->nodes();
  const NodeId behind = nodes[timing_.below(nodes.size())];
  hosts_[behind].held.clear();
  if (nodes.size() >= 5 && timing_.chance(1, 2)) {
    world_->wipe(behind);
  } else {
    world_->kill(behind, nullptr);
  }
  const NodeId asked = behind == nodes.front() ? nodes.back() : nodes.front();
  for (std::uint64_t count = timing_.between(1, 8); count > 0; --count) {
    (void)request(asked, Operation::Kind::put, "key0", "late" + std::to_string(count),
                  kProbeTimeout);
  }
  wait_for("long after a node went down", kClientsSettle, [this, behind](auto* why) {
    for (const NodeId node : world_->nodes()) {
      if (node == behind) continue;
      const auto status = world_->status(node);
      if (status.pending_requests > 0) *why = "requests are still pending";
      if (status.head.height != world_->history().height()) *why = "node " + name(node) + " lags";
    }
    return why->empty();
  });
  if (failed()) return behind;
  // Nodes that fetched the newest block vote about it once the others confirmed it.
  const Instant heard = world_->now() + plan_.profile.options.timing.election_timeout;
  wait_for("long after a node went down", kClientsSettle, [this, heard](auto* why) {
    if (world_->now() < heard) *why = "not every node has heard of every head";
    return why->empty();
  });
  return behind;
}

void Simulation::await_exposure(NodeId behind) {
  const auto& nodes = world_->nodes();
  const Height height = world_->history().height();
  if (height == Height(0)) return;
  std::uint64_t from = timing_.between(1, height.value());
  // A block without operations would be rewritten as what it is.
  while (from > 0 && world_->history().block(Height(from)).header.op_count == 0) --from;
  if (from == 0) return;
  NodeId forged = nodes[timing_.below(nodes.size())];
  while (forged == behind) forged = nodes[timing_.below(nodes.size())];
  world_->sync_blocks(forged);
  hosts_[forged].held.clear();
  world_->kill(forged, nullptr);
  world_->forge(forged, Height(from));
  world_->restart(forged);
  Duration limit = recovery_limit(height.value());
  if (behind != kNobody) {
    const Duration away = milliseconds(timing_.chance(1, 2) ? 0 : timing_.below(500));
    after(away, [this, behind] { world_->restart(behind); });
    limit += away;
  }
  if (behind != kNobody && !is_outvoted(forged, height)) {
    // Nodes cannot tell which history is true. An operator can, and wipes the wrong one.
    after(limit, [this, forged] {
      if (!world_->forged(forged)) return;
      world_->wipe(forged);
      world_->restart(forged);
    });
    if (timing_.chance(1, 2)) crash_honest_node(forged, behind, limit / 2);
    limit *= 2;
  }
  probed_.clear();
  read_often(forged);
  wait_for("10 election timeouts after blocks were rewritten", limit, [this, forged](auto* why) {
    if (world_->forged(forged)) {
      *why = "node " + name(forged) + " has not found out";
      return false;
    }
    probe_all();
    return serves(why);
  });
}

// An honest node loses its newest blocks, and must not take forged ones for them. If the forged
// node has not noticed yet that histories differ, nothing contradicts it.
void Simulation::crash_honest_node(NodeId forged, NodeId behind, Duration within) {
  const auto& nodes = world_->nodes();
  const NodeId honest = *std::find_if(
      nodes.begin(), nodes.end(), [&](NodeId each) { return each != forged && each != behind; });
  after(Duration(timing_.below(static_cast<std::uint64_t>(within.count()))),
        [this, forged, honest] {
          if (!world_->status(forged).repairing) return;
          hosts_[honest].held.clear();
          probed_.erase(honest);
          std::erase_if(probes_, [=](const auto& probe) { return probe.second == honest; });
          world_->crash(honest, nullptr);
          world_->restart(honest);
        });
}

void Simulation::read_often(NodeId forged) {
  if (!world_->running(forged) || !world_->forged(forged)) return;
  (void)world_->read(forged, "key0", kv::Consistency::local, milliseconds(100));
  after(milliseconds(1), [this, forged] { read_often(forged); });
}

// Whether a majority of all nodes confirms the true history up to `height`. Nodes that fetched its
// newest blocks may not, while one is away.
bool Simulation::is_outvoted(NodeId forged, Height height) const {
  const auto others = std::count_if(confirmed_.begin(), confirmed_.end(), [&](const auto& entry) {
    return entry.first != forged && entry.second >= height;
  });
  return static_cast<std::size_t>(others) > world_->nodes().size() / 2;
}

}  // namespace paxledger::sim
