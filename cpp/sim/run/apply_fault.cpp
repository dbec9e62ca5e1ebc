// Carries out a fault: what it does to the nodes, links and disks of a simulation.
#include <algorithm>
#include <utility>

#include "sim/run/simulation.hpp"
#include "sim/run/timed_requests.hpp"

namespace paxledger::sim {

namespace {

// Each takes a megabyte of memory until the end of the run.
constexpr std::uint64_t kLargeWritesMax = 4;

// Where a sync or a write fails.
const char* random_directory(Prng& random, const NodeDisk& disk) {
  static constexpr const char* kDirectories[] = {"/log/", "/blocks/", "/", "/snapshots/"};
  return kDirectories[random.below(disk.snapshot() == Height(0) ? 3 : 4)];
}

}  // namespace

void Simulation::apply(const Fault& fault) {
  result_.faults += 1;
  done_.push_back({world_->now(), fault});
  beyond_limits_ = !faults_->allows(fault) || beyond_limits_;
  inflict(fault);
}

void Simulation::inflict(const Fault& fault) {
  if (timed_) timed_->on_fault(fault);
  const auto kind = fault.kind;
  // The world itself reports that a node goes down or up.
  if (kind != FaultKind::crash && kind != FaultKind::kill && kind != FaultKind::start) {
    world_->note_fault(fault.node, to_string(kind), describe(fault));
  }
  carry_out(fault);
}

void Simulation::carry_out(const Fault& fault) {
  const NodeId node = fault.node;
  Prng random(Seed{fault.draw});
  // No `default`, so that the compiler reports a kind that is missing here.
  switch (fault.kind) {
    case FaultKind::cut:
      for (const Link& link : fault.links) world_->cut(link.from, link.to);
      break;
    case FaultKind::mend:
      for (const Link& link : fault.links) world_->mend(link.from, link.to);
      if (fault.links.empty()) world_->mend_all();
      break;
    case FaultKind::disturb:
      for (const Link& link : fault.links) {
        network_.disturb(link, fault.effect);
        resend_stalled(link);
      }
      break;
    case FaultKind::reset:
      for (const Link& link : fault.links) close_connection(link);
      break;
    case FaultKind::crash:
    case FaultKind::kill:
      stop_node(fault, random);
      break;
    case FaultKind::lose_disk:
    case FaultKind::damage:
      sync_others(node);
      world_->destroy(node, [&] { stop_node(fault, random); });
      break;
    case FaultKind::start:
      start_node(node);
      break;
    case FaultKind::pause:
      pause(node, fault.duration);
      break;
    case FaultKind::resume:
      hosts_[node].paused_until = world_->now();
      end_pause(node);
      break;
    case FaultKind::flip_bit:
      sync_others(node);
      world_->destroy(node, [&] { world_->disk(node).flip_bit(random); });
      break;
    case FaultKind::rot:
      sync_others(node);
      world_->rot(node, random);
      break;
    case FaultKind::fail_sync:
      world_->disk(node).disk().fail_sync_of(random_directory(random, world_->disk(node)));
      break;
    case FaultKind::fail_write:
      world_->disk(node).disk().fail_write_of(random_directory(random, world_->disk(node)));
      break;
    case FaultKind::fail_reads:
      fail_reads(node, fault.duration);
      break;
    case FaultKind::full_disk:
      fill_disk(node, static_cast<std::uint64_t>(fault.amount), fault.duration);
      break;
    case FaultKind::slow_disk:
      hosts_[node].disk_slow_until = world_->now() + fault.duration;
      break;
    case FaultKind::clock_jump:
      world_->shift_wall(node, fault.amount);
      break;
    case FaultKind::clock_rate:
      world_->set_clock_rate(node, fault.amount);
      break;
    case FaultKind::hand_over:
      world_->hand_over(node);
      break;
    case FaultKind::lead:
      ask_to_lead(node, fault.duration);
      break;
    case FaultKind::set_voters:
      if (world_->running(node)) {
        world_->change_voters(node, voters_of(fault), std::chrono::seconds(1));
      }
      break;
    case FaultKind::install:
      install(node, Version(static_cast<Version::rep>(fault.amount)), &random);
      break;
    case FaultKind::write_large:
      write_large(node);
      break;
    case FaultKind::deliver:
    case FaultKind::delay:
    case FaultKind::drop:
      move_message(fault);
      break;
    case FaultKind::heal:
      heal();
      break;
  }
}

// --- nodes ----------------------------------------------------------------------------------

void Simulation::start_node(NodeId node) {
  if (!world_->running(node)) {
    // The pause ended with the process.
    hosts_[node].paused_until = world_->now();
    hosts_[node].held.clear();
  }
  world_->restart(node);
}

void Simulation::stop_node(const Fault& fault, Prng& random) {
  const NodeId node = fault.node;
  hosts_[node].paused_until = world_->now();
  hosts_[node].held.clear();
  // A node that runs forgets the requests that wait for it when it ends.
  if (!world_->running(node)) world_->set_paused(node, false);
  if (fault.kind == FaultKind::lose_disk) {
    world_->wipe(node);
    return;
  }
  NodeDisk& disk = world_->disk(node);
  if (fault.kind == FaultKind::damage && random.chance(1, 2)) disk.trim_log();
  if (fault.kind == FaultKind::kill) {
    world_->kill(node, &random);
  } else {
    world_->crash(node, &random, fault.unsynced);
  }
  if (fault.kind == FaultKind::damage) {
    // The log is intact, but block files are damaged, perhaps below its start.
    disk.damage_blocks(Height(random.below(disk.block_count() + 1)));
  }
}

void Simulation::ask_to_lead(NodeId node, Duration timeout) {
  const NodeId asked = leader();
  lead_reply_.reset();
  lead_request_ = {};
  if (asked == kNobody) {
    lead_reply_ = {ErrorCode::no_quorum, "no node leads now"};
    return;
  }
  lead_request_ = world_->next_request();
  world_->lead(asked, node, timeout == Duration::zero() ? std::chrono::seconds(2) : timeout);
}

// A duration of zero has no end.
Instant Simulation::end_of(Duration duration) const {
  return duration == Duration::zero() ? Instant::never() : world_->now() + duration;
}

void Simulation::pause(NodeId node, Duration duration) {
  const Instant until = end_of(duration);
  hosts_[node].paused_until = until;
  world_->set_paused(node, true);
  if (until != Instant::never()) at_time(until, [this, node] { end_pause(node); });
}

void Simulation::end_pause(NodeId node) {
  if (paused(node)) return;
  world_->set_paused(node, false);
  for (auto& what : std::exchange(hosts_[node].held, {})) what();
}

// --- disks ----------------------------------------------------------------------------------

// Before a disk is damaged: a majority of the others holds its blocks durably.
void Simulation::sync_others(NodeId node) {
  for (const NodeId other : world_->nodes()) {
    if (other != node && world_->running(other)) world_->sync_blocks(other);
  }
}

void Simulation::fail_reads(NodeId node, Duration duration) {
  if (!world_->running(node)) return;
  world_->disk(node).disk().fail_reads_of("/blocks/");
  if (duration == Duration::zero()) return;
  after(duration, [this, node] { world_->disk(node).disk().fail_no_reads(); });
}

void Simulation::fill_disk(NodeId node, std::uint64_t bytes_left, Duration duration) {
  SimulatedDisk& disk = world_->disk(node).disk();
  disk.limit_bytes(disk.bytes_used() + bytes_left);
  const Instant until = end_of(duration);
  hosts_[node].disk_full_until = until;
  if (until != Instant::never()) at_time(until, [this, node] { make_room(node); });
}

void Simulation::make_room(NodeId node) {
  if (hosts_[node].disk_full_until > world_->now()) return;
  world_->disk(node).disk().limit_bytes(UINT64_MAX);
}

// --- messages by hand -----------------------------------------------------------------------

void Simulation::move_message(const Fault& fault) {
  const auto id = static_cast<std::uint64_t>(fault.amount);
  const auto flight = world_->in_flight().find(id);
  if (flight == world_->in_flight().end()) return;
  if (fault.kind == FaultKind::drop) {
    world_->drop(id);
    return;
  }
  if (fault.kind == FaultKind::deliver) {
    world_->delay(id, world_->now());
    arrive(id);
    return;
  }
  if (flight->second.due == Instant::never()) return;  // The message waits in a stalled lane.
  const Instant due = std::max(world_->now(), flight->second.due) + fault.duration;
  world_->delay(id, due);
  at_time(due, [this, id] { arrive(id); });
}

// --- healing --------------------------------------------------------------------------------

void Simulation::install(NodeId node, Version program, Prng* chaos) {
  hosts_[node].held.clear();
  world_->kill(node, chaos);
  world_->set_paused(node, false);
  world_->install(node, program);
  start_node(node);
}

void Simulation::write_large(NodeId node) {
  // On a slow link it would take longer than any run.
  const bool fits = !plan_.profile.faults.slow_links &&
                    plan_.profile.network.bytes_per_second == 0 &&
                    plan_.profile.options.limits.data_bytes_max == 0;
  if (!fits || !world_->running(node) || world_->history().versions().contains(kLargeKey)) return;
  if (!calm_ && ++large_writes_ > kLargeWritesMax) return;
  (void)request(node, Operation::Kind::put, kLargeKey,
                std::string(kv::kFirstVersionValueBytesMax + 1, 'x'), kWriteTimeout);
}

void Simulation::heal() {
  world_->mend_all();
  network_.clear_effects();
  for (const NodeId from : world_->nodes()) {
    for (const NodeId to : world_->nodes()) resend_stalled({from, to});
  }
  for (auto& [node, host] : hosts_) host.disk_slow_until = {};
  for (const NodeId node : world_->nodes()) heal_node(node);
}

void Simulation::heal_node(NodeId node) {
  hosts_[node].disk_slow_until = {};
  hosts_[node].paused_until = world_->now();
  end_pause(node);
  world_->set_clock_rate(node, 0);
  hosts_[node].disk_full_until = world_->now();
  make_room(node);
  world_->disk(node).disk().fail_no_more();
  world_->restart(node);
  if (!world_->running(node) && world_->program(node) < world_->newest_program())
    install(node, world_->newest_program());
  // A write that waits for a slow disk is fast again from now on.
  after(disk_time(node), [this, node] {
    complete(node);
    serve_sync(node);
  });
}

}  // namespace paxledger::sim
