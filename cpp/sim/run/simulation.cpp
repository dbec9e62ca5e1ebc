#include "sim/run/simulation.hpp"

#include <algorithm>
#include <utility>

#include "sim/checks/broken_invariant.hpp"
#include "sim/programs/programs.hpp"
#include "sim/run/timed_requests.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

constexpr std::uint64_t kTimerLagUsMax = 5000;  // the most that an event loop comes late
constexpr std::uint64_t kCalmDiskUsMax = 300;
constexpr std::uint64_t kJobsPerTask = 4;
constexpr auto kFullDiskRetryInterval = milliseconds(10);
constexpr std::uint64_t kCalmThinkUsMax = 20'000;

// Each part has its own random numbers, so that a change in one does not affect the others.
Prng stream(std::uint64_t seed, std::uint64_t number) {
  TraceHash hash;
  hash.add(seed);
  hash.add(number);
  return Prng(Seed{hash.value()});
}

// A request may wait for the one before it, and each takes two round trips.
WorkProfile with_travel_time(WorkProfile work, const std::vector<SiteProfile>& sites) {
  constexpr std::uint64_t kRoundTrips = 4;
  for (const SiteProfile& site : sites) {
    for (const std::uint64_t round_trip_us : site.round_trips_us) {
      work.travel_time =
          std::max<Duration>(work.travel_time, microseconds(kRoundTrips * round_trip_us));
    }
  }
  return work;
}

}  // namespace

Simulation::Simulation(Plan plan, Watcher watcher, bool texts)
    : plan_(std::move(plan)),
      watcher_(std::move(watcher)),
      texts_(texts),
      timing_(stream(plan_.seed, 1)),
      disks_(stream(plan_.seed, 2)),
      jobs_(stream(plan_.seed, 6)),
      network_(plan_.profile.network, stream(plan_.seed, 3)),
      clients_(with_travel_time(plan_.profile.work, plan_.profile.network.sites),
               stream(plan_.seed, 4)),
      operator_(plan_.profile.work, stream(plan_.seed, 7)) {
  plan_.profile.options.seed = Seed{plan_.seed};
  world_ = std::make_unique<World>(plan_.profile.options, listeners());
  began_ = world_->now();
  probes_.emplace(*world_);
  faults_ = std::make_unique<RandomFaults>(
      *world_, stream(plan_.seed, 5), plan_.profile,
      [this](Duration delay, std::function<void()> what) { after(delay, std::move(what)); },
      [this](const Fault& fault) { apply(fault); });
  for (const NodeId node : world_->nodes()) {
    hosts_[node] = {};
    world_->set_instant_disk(node, false);
  }
  for (std::size_t i = 0; i < clients_.count(); ++i) {
    after(microseconds(timing_.between(1, plan_.profile.work.think_us_max)),
          [this, i] { wake_client(i); });
  }
  if (operator_.has_work()) after(milliseconds(1), [this] { wake_operator(); });
  if (plan_.profile.programs.count > 0) {
    programs_ = std::make_unique<Programs>(*world_, events_, plan_.profile, stream(plan_.seed, 8));
  }
  if (plan_.profile.work.timed) {
    timed_ = std::make_unique<TimedRequests>(
        *world_, network_, plan_.profile, stream(plan_.seed, 9),
        [this](NodeId node) { return hosts_[node].disk_slow_until > world_->now(); });
    tick_timed_requests();
  }
  for (const TimedFault& timed : plan_.script) at(timed.at - began_, timed.fault);
  // Without random faults too, so that a script of all faults of a run gives the same run.
  if (plan_.profile.faults.any()) {
    after(milliseconds(timing_.between(1, 500)), [this] { inject_random_fault(); });
  }
}

Simulation::~Simulation() = default;

void Simulation::at(Duration when, Fault fault) {
  at_time(std::max(time_of(when), world_->now()), [this, fault = std::move(fault)] {
    if (!calm_) apply(fault);
  });
}

void Simulation::inject_random_fault() {
  if (calm_) return;
  if (plan_.random_faults) faults_->inject();
  after(milliseconds(timing_.between(1, plan_.profile.faults.every_ms)),
        [this] { inject_random_fault(); });
}

Listeners Simulation::listeners() {
  Listeners listeners;
  listeners.event = watcher_;
  listeners.texts = texts_;
  listeners.sent = [this](InFlight& flight) { sent(flight); };
  listeners.process_ended = [this](NodeId node) { process_ended(node); };
  listeners.write_begun = [this](NodeId node) {
    after(disk_time(node), [this, node] { complete(node); });
  };
  listeners.load_asked = [this](NodeId node) {
    after(disk_time(node), [this, node] { serve_load(node); });
  };
  listeners.sync_asked = [this](NodeId node) {
    after(disk_time(node), [this, node] { serve_sync(node); });
  };
  listeners.task_added = [this](NodeId node, std::uint64_t task) {
    const std::uint64_t most = calm_ ? kCalmDiskUsMax : plan_.profile.task_us_max;
    const Duration time = microseconds(disks_.between(1, most));
    if (timed_) timed_->on_work(node, time);
    after(time, [this, node, task] { run_task(node, task, false); });
  };
  // A chore takes many jobs, so most of them are quick.
  listeners.job_added = [this](NodeId node, std::uint64_t task, Duration delay) {
    const bool is_slow = !calm_ && jobs_.chance(1, kJobsPerTask);
    const std::uint64_t most = is_slow ? plan_.profile.task_us_max : kCalmDiskUsMax;
    after(delay + microseconds(jobs_.between(1, most)),
          [this, node, task] { run_task(node, task, true); });
  };
  listeners.answered = [this](const Answered& reply) { answered(reply); };
  listeners.replica_ends = [this](NodeId node, bool is_reopening) {
    if (programs_) programs_->replica_ends(node, is_reopening);
    if (is_reopening) return;
    if (timed_) timed_->on_end(node);
    for (const NodeId peer : world_->nodes()) {
      drop_stalled({node, peer});
      drop_stalled({peer, node});
    }
  };
  return listeners;
}

Duration Simulation::disk_time(NodeId node) {
  const Duration time =
      microseconds(disks_.between(1, calm_ ? kCalmDiskUsMax : plan_.profile.disk_us_max));
  if (timed_) timed_->on_work(node, time);
  return time;
}

// --- network --------------------------------------------------------------------------------

void Simulation::sent(InFlight& flight) {
  if (const auto* heartbeat = std::get_if<paxos::Heartbeat>(&flight.message)) {
    confirmed_[flight.from] = heartbeat->confirmed;
  }
  transmit(flight);
}

void Simulation::transmit(InFlight& flight) {
  const std::uint64_t id = flight.id;
  const Link link{flight.from, flight.to};
  // Without a connection nothing is queued.
  const bool is_refused = !world_->running(flight.to) &&
                          (network_.bandwidth_of(link) > 0 || network_.effect_on(link).stalls);
  const auto fate =
      is_refused ? Network::Fate() : network_.fate_of(link, id, flight.message, world_->now());
  if (timed_) timed_->on_message(link, fate.arrives_after);
  if (fate.is_stalled) {
    flight.due = Instant::never();
    flight.delayed = true;
    return;
  }
  if (!fate.arrives_after) {
    after(Duration::zero(), [this, id] { world_->drop(id); });
    return;
  }
  if (on_transmit_) on_transmit_(flight);
  flight.due = world_->now() + *fate.arrives_after;
  flight.delayed = fate.is_queued;
  at_time(flight.due, [this, id] { arrive(id); });
  if (!fate.copy_after) return;
  const Duration later = *fate.copy_after;
  after(Duration::zero(), [this, id, later] {
    if (!world_->in_flight().contains(id)) return;
    duplicated_ = true;
    const std::uint64_t copy = world_->duplicate(id);
    after(later, [this, copy] { arrive(copy); });
  });
}

void Simulation::resend_stalled(const Link& link) {
  for (const std::uint64_t id : network_.release(link)) {
    if (!world_->in_flight().contains(id)) continue;
    InFlight flight = world_->in_flight().at(id);
    transmit(flight);
    world_->delay(id, flight.due);
  }
}

void Simulation::drop_stalled(const Link& link) {
  for (const std::uint64_t id : network_.release(link)) {
    after(Duration::zero(), [this, id] { world_->drop(id); });
  }
}

template <class What>
bool Simulation::hold_while_paused(NodeId node, What what) {
  if (!paused(node)) return false;
  hosts_[node].held.emplace_back(std::move(what));
  return true;
}

void Simulation::process_ended(NodeId node) {
  if (!plan_.profile.network.closes) return;
  for (const NodeId peer : world_->nodes()) {
    if (peer == node || world_->is_cut(node, peer)) continue;
    after(network_.latency(), [this, peer, node] { close_connection({peer, node}); });
  }
}

void Simulation::close_connection(const Link& link) {
  if (hold_while_paused(link.from, [this, link] { close_connection(link); })) return;
  drop_stalled(link);
  world_->close_connection(link.from, link.to);
}

void Simulation::report_busy_links(NodeId node) {
  if (!network_.has_queues()) return;
  const auto moves_bytes = [this](NodeId from, NodeId to) {
    return network_.is_busy({from, to}, world_->now()) && !world_->is_cut(from, to) &&
           world_->running(to);
  };
  for (const NodeId peer : world_->nodes()) {
    engine::LinkBusy busy{peer, moves_bytes(node, peer), moves_bytes(peer, node)};
    busy.stuck = !busy.sending && network_.is_stuck({node, peer});
    if (busy.sending) busy.backlog_age = network_.backlog_age({node, peer}, world_->now());
    if (busy.sending || busy.receiving || busy.stuck) world_->report_busy(node, busy);
  }
}

void Simulation::arrive(std::uint64_t id) {
  const auto flight = world_->in_flight().find(id);
  if (flight == world_->in_flight().end()) return;
  if (flight->second.delayed && flight->second.due > world_->now()) return;  // it comes later
  const NodeId to = flight->second.to;
  if (hold_while_paused(to, [this, id] { arrive(id); })) return;
  std::vector<std::uint64_t> turn{id};
  if (!plan_.profile.network.in_order && timing_.chance(1, 4)) {
    // One turn of an event loop may take several messages, in any order.
    for (const auto& [other, waiting] : world_->in_flight()) {
      if (turn.size() >= 4) break;
      if (other == id || waiting.to != to || waiting.delayed) continue;
      if (timing_.chance(1, 3)) turn.push_back(other);
    }
  }
  for (const std::uint64_t each : turn) {
    const InFlight& message = world_->in_flight().at(each);
    if (world_->running(message.from) &&
        message.incarnation != world_->disk(message.from).identity().incarnation) {
      old_incarnation_heard_at_ = world_->now();
    }
    // What a paused node has not read before its crash is left over, until such a turn takes it.
    const Duration overdue = world_->now() - message.due;
    if (timed_ && each != id && overdue > plan_.profile.options.timing.election_timeout) {
      timed_->on_message({message.from, to}, std::nullopt);
    }
  }
  report_busy_links(to);
  world_->deliver_together(turn);
}

// --- disks ----------------------------------------------------------------------------------

void Simulation::complete(NodeId node) {
  const auto waits = [&] {
    return world_->running(node) && (world_->disk(node).writing() || world_->disk(node).full());
  };
  if (!waits() || hold_while_paused(node, [this, node] { complete(node); })) return;
  Host& host = hosts_[node];
  if (host.disk_slow_until > world_->now()) {
    at_time(host.disk_slow_until, [this, node] { complete(node); });
    return;
  }
  world_->complete_writes(
      node, disks_.between(1, std::max(world_->disk(node).pending_count(), std::size_t{1})));
  // Writes may be left whose own event found nothing to do.
  if (waits() && !world_->disk(node).full()) {
    after(disk_time(node), [this, node] { complete(node); });
  } else if (waits() && !std::exchange(host.waits_for_room, true)) {
    after(kFullDiskRetryInterval, [this, node] {
      hosts_[node].waits_for_room = false;
      complete(node);
    });
  }
  if (world_->running(node) && disks_.chance(1, 50)) world_->sync_blocks(node);
}

void Simulation::serve_load(NodeId node) {
  if (hold_while_paused(node, [this, node] { serve_load(node); })) return;
  if (world_->running(node)) world_->serve_load(node);
}

void Simulation::serve_sync(NodeId node) {
  if (hold_while_paused(node, [this, node] { serve_sync(node); })) return;
  if (const Instant slow = hosts_[node].disk_slow_until; slow > world_->now()) {
    at_time(slow, [this, node] { serve_sync(node); });
  } else if (world_->running(node)) {
    world_->serve_sync(node);
  }
}

void Simulation::run_task(NodeId node, std::uint64_t task, bool is_job) {
  if (hold_while_paused(node, [=, this] { run_task(node, task, is_job); })) return;
  if (!world_->running(node)) return;
  Prng& random = is_job ? jobs_ : disks_;
  const bool interrupts = !calm_ && random.chance(plan_.profile.faults.interrupt_permille,
                                                  is_job ? 1000 * kJobsPerTask : 1000);
  world_->run_task(node, task, interrupts ? &random : nullptr);
  if (!interrupts || world_->running(node)) return;
  after(milliseconds(disks_.between(1, 100)), [this, node] {
    if (!calm_) start_node(node);
  });
}

// --- clients --------------------------------------------------------------------------------

void Simulation::wake_client(std::size_t client) {
  if (clients_stopped_) return;
  if (!clients_held_) clients_.wake(client, *world_);
  const std::uint64_t most = calm_ ? kCalmThinkUsMax : plan_.profile.work.think_us_max;
  after(microseconds(timing_.between(1, most)), [this, client] { wake_client(client); });
}

std::size_t Simulation::request(NodeId node, Operation::Kind kind, std::string key,
                                std::string value, Duration timeout) {
  return clients_.request(node, kind, std::move(key), std::move(value), timeout, *world_);
}

void Simulation::wake_operator() {
  if (!calm_) after(operator_.wake(*world_), [this] { wake_operator(); });
}

void Simulation::tick_timed_requests() {
  if (timed_->is_stopped()) return;
  timed_->tick();
  after(plan_.profile.options.timing.heartbeat_interval, [this] { tick_timed_requests(); });
}

void Simulation::answered(const Answered& answered) {
  if (answered.request.key == lead_request_) {
    lead_reply_ = {std::get<kv::CommandResult>(answered.reply.what).code, answered.reply.message};
  }
  if (timed_ && timed_->answered(answered)) return;
  if (on_answer_ && on_answer_(answered)) return;
  if (programs_ && programs_->answered(answered)) return;
  if (operator_.answered(answered)) return;
  if (probes_->answered(answered)) return;
  clients_.answered(answered, *world_);
  // Not now: the node is still busy with the step that brought this answer.
  if (clients_.has_waiting()) after(Duration::zero(), [this] { clients_.send_waiting(*world_); });
}

// --- running --------------------------------------------------------------------------------

void Simulation::advance_to(Instant time) {
  world_->set_now(std::max(world_->now(), time));
  world_->check_overdue(microseconds(kTimerLagUsMax));
}

bool Simulation::next_event(Instant end) {
  NodeId ringing = kNobody;
  Instant earliest = Instant::never();
  for (const NodeId node : world_->nodes()) {
    Instant due = world_->deadline(node);
    if (due == Instant::never()) continue;
    const Host& host = hosts_[node];
    due = std::max(due + host.timer_lag, host.paused_until);
    if (due < earliest) {
      earliest = due;
      ringing = node;
    }
  }
  const Instant next = events_.next();
  if (std::min(next, earliest) > end) return false;
  ++events_done_;
  if (next <= earliest) {
    const auto what = events_.take();
    advance_to(next);
    what();
  } else {
    advance_to(earliest);
    hosts_[ringing].timer_lag =
        microseconds(timing_.chance(1, 10) ? timing_.below(kTimerLagUsMax) : timing_.below(50));
    report_busy_links(ringing);
    world_->fire(ringing);
  }
  return true;
}

void Simulation::leave_instant() {
  while (!failed()) {
    const Duration next = now() + Duration(1);
    if (step(next)) continue;
    run_until(next);
    return;
  }
}

bool Simulation::step(Duration end) {
  if (failed() || !next_event(time_of(end))) return false;
  check();
  return !failed();
}

void Simulation::run_until(Duration end) {
  while (check() && next_event(time_of(end))) {
  }
  if (!failed()) world_->set_now(std::max(world_->now(), time_of(end)));
}

void Simulation::pass(Duration time) {
  if (poll_) poll_();
  run_until(now() + time);
}

NodeId Simulation::leader() const {
  paxos::Ballot highest;
  for (const NodeId node : world_->nodes()) {
    if (!world_->running(node) || world_->replica(node).role() != engine::Role::leader) continue;
    highest = std::max(highest, world_->replica(node).promised());
  }
  return highest.node;
}

void Simulation::fail(RunVerdict verdict, std::string text) {
  if (failed()) return;
  result_.verdict = verdict;
  result_.failure = std::move(text);
}

bool Simulation::check() {
  if (!world_->violations().empty()) {
    fail(RunVerdict::correctness, world_->violations().front());
  } else if (!clients_.violations().empty()) {
    fail(RunVerdict::correctness, clients_.violations().front());
  } else if (programs_ && !programs_->violation().empty()) {
    fail(RunVerdict::correctness, programs_->violation());
  } else if (timed_ && !timed_->violation().empty()) {
    fail(RunVerdict::liveness, timed_->violation() + describe_nodes());
  }
  return !failed();
}

}  // namespace paxledger::sim
