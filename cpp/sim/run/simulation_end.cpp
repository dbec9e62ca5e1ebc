// How a simulation ends: the order of the phases (cpp/sim/phases), and the waits that they share.
#include <algorithm>
#include <utility>

#include "sim/phases/checkpoint_trial.hpp"
#include "sim/phases/directory_restore.hpp"
#include "sim/phases/distance.hpp"
#include "sim/phases/forgery.hpp"
#include "sim/phases/full_queue.hpp"
#include "sim/phases/healing.hpp"
#include "sim/phases/lasting_faults.hpp"
#include "sim/phases/leader_trial.hpp"
#include "sim/phases/mirroring.hpp"
#include "sim/phases/recovery.hpp"
#include "sim/phases/slow_links.hpp"
#include "sim/phases/successor.hpp"
#include "sim/phases/upgrade.hpp"
#include "sim/programs/programs.hpp"
#include "sim/run/simulation.hpp"
#include "sim/run/timed_requests.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

namespace {

using std::chrono::milliseconds;

constexpr int kRecoveryElectionTimeouts = 10;
constexpr Duration kRecoverySlack = milliseconds(100);
// A node that is far behind may fetch block by block: question, reading, answer.
constexpr Duration kRecoveryPerMissingBlock = milliseconds(3);
constexpr Duration kSteadyLeaderLimit = std::chrono::seconds(60);

}  // namespace

RunResult Simulation::finish(std::function<void()> poll) {
  poll_ = std::move(poll);
  run_own_phases();
  if (programs_) programs_->judge(duplicated_);
  if (check()) {
    std::string complaint = clients_.verdict(world_->history(), duplicated_);
    if (!complaint.empty()) fail(RunVerdict::correctness, std::move(complaint));
  }
  run_new_clusters();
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

void Simulation::run_own_phases() {
  const Profile& profile = plan_.profile;
  // The phases with forgery and with slow links need their writes to succeed.
  const bool has_room = profile.options.limits.data_bytes_max == 0;
  const bool forges = profile.faults.forgery && has_room && world_->nodes().size() >= 3;
  if (!failed() && timed_ && !calm_ && profile.work.lasting_faults) {
    LastingFaults(*this).run(TimedRequests::patience_of(profile.options.timing));
  }
  if (!failed()) Recovery(*this).run();
  if (!failed()) Upgrade(*this).run();
  if (!failed()) Healing(*this).run();
  if (!failed() && profile.faults.restores) DirectoryRestore(*this).run();
  if (!failed() && profile.faults.slow_links && has_room) SlowLinks(*this).run();
  if (!failed()) CheckpointTrial(*this).run(forges);
  if (!failed() && forges) Forgery(*this).run();
}

void Simulation::run_new_clusters() {
  const Profile& profile = plan_.profile;
  if (!failed() && profile.faults.restores) Successor(*this).run();
  if (!failed() && profile.faults.restores) {
    Mirroring mirroring(*this);
    mirroring.run();
    mirror_commands_ = mirroring.commands();
  }
  if (!failed() && profile.work.full_queue) FullQueue(*this).run();
  if (!failed() && profile.work.distance) {
    Distance distance(*this);
    distance.run();
    distance.report_to(*this);
  }
  if (!failed() && profile.work.leader_trial) {
    LeaderTrial trial(*this);
    trial.run();
    trial.report_to(*this);
  }
}

// The faults that are in effect stay.
void Simulation::end_random_faults() {
  calm_ = true;
  network_.calm_down();
  faults_->stop();
  if (programs_) programs_->hold_back();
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

// As an operator would, once a node says that its program is too old.
void Simulation::upgrade_left_behind() {
  for (const NodeId node : world_->nodes()) {
    if (world_->program(node) < world_->versions().newest())
      install(node, world_->newest_program());
  }
}

void Simulation::restore_voters() {
  if (world_->now() < restores_from_) return;
  const auto& nodes = world_->nodes();
  for (const NodeId node : nodes) {
    if (!world_->running(node) || world_->replica(node).role() != engine::Role::leader) continue;
    if (world_->replica(node).membership().voters().size() == nodes.size()) continue;
    world_->change_voters(node, nodes, Probes::kTimeout);
  }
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

paxos::Ballot Simulation::await_steady_leader() {
  clients_stopped_ = true;
  // A late message from the time of faults would be another fault.
  while (!world_->in_flight().empty()) world_->drop(world_->in_flight().begin()->first);
  // For this time, a node may still hold an earlier loss against the leader.
  const Duration steady = TimedRequests::patience_of(plan_.profile.options.timing);
  Instant since = world_->now();
  paxos::Ballot ballot;
  wait_for("long after everything was healed", kSteadyLeaderLimit, [&](auto* why) {
    probes_->send_reads();
    for (const NodeId node : world_->nodes()) {
      if (!world_->running(node) || world_->replica(node).promised() <= ballot) continue;
      ballot = world_->replica(node).promised();
      since = world_->now();
    }
    if (world_->now() - since < steady) *why = "no leader stays";
    return why->empty() && probes_->serves(why);
  });
  return ballot;
}

// A node that lags might fetch rewritten blocks, since those of a peer need only link. So the
// clients stop, and every node confirms the newest block.
void Simulation::await_rest() {
  clients_stopped_ = true;
  wait_for("long after the clients have gone", kClientsSettle, [this](auto* why) {
    if (world_->checkpoints().replayed().open_checkpoint()) *why = "a checkpoint stays open";
    if (world_->history().has_leases()) *why = "a lease has not ended";
    for (const NodeId node : world_->nodes()) {
      if (confirmed_[node] < world_->history().height()) {
        *why = "node " + name(node) + " does not confirm the newest block";
      }
      if (world_->status(node).pending_requests > 0) *why = "requests are still pending";
    }
    return why->empty() && probes_->serves(why);
  });
}

}  // namespace paxledger::sim
