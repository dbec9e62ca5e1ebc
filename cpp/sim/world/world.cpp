#include "sim/world/world.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "sim/world/describe.hpp"
#include "sim/world/world_node.hpp"

namespace paxledger::sim {

namespace {

constexpr std::int64_t kMillion = 1'000'000;
constexpr std::int64_t kWallStartUs = 1'800'000'000 * kMillion;

}  // namespace

World::World(Options options, Listeners listeners)
    : options_(std::move(options)),
      listeners_(std::move(listeners)),
      cluster_(ledger::cluster_id(Node::kClusterName)),
      first_(paxos::Membership::of(options_.nodes)),
      safety_(first_, cluster_),
      promptness_(options_.timing, options_.limits.undurable_bytes_max()) {
  Prng prng(options_.seed);
  for (std::uint32_t i = 1; i <= options_.nodes; ++i) ids_.emplace_back(i);
  for (const NodeId id : nodes()) {
    auto fresh = std::make_unique<Node>(id, cluster_, nodes(), options_.disk);
    fresh->clock_offset = std::chrono::milliseconds(prng.below(1'000'000));
    fresh->program = options_.program_version;
    nodes_.push_back(std::move(fresh));
  }
  for (const NodeId id : nodes()) restart(id);
}

World::~World() = default;

World::Node& World::node(NodeId id) {
  return *nodes_.at(id.value() - 1);
}
const World::Node& World::node(NodeId id) const {
  return *nodes_.at(id.value() - 1);
}
NodeDisk& World::disk(NodeId id) {
  return node(id).disk;
}
const NodeDisk& World::disk(NodeId id) const {
  return node(id).disk;
}
bool World::running(NodeId id) const {
  return node(id).replica.has_value();
}
std::optional<Instant> World::restarted_at(NodeId id) const {
  return node(id).restarted_at;
}
const engine::Replica& World::replica(NodeId id) const {
  return *node(id).replica;
}

engine::Status World::status(NodeId id) const {
  const Node& n = node(id);
  return n.replica->status(local_now(n));
}

void World::set_now(Instant time) {
  invariant(time >= now_, "time does not fall");
  now_ = time;
}

void World::shift_wall(NodeId id, std::int64_t microseconds) {
  // A clock goes back to 1970 at most, and not so far ahead that sums overflow.
  constexpr std::int64_t kShiftMax = INT64_MAX / 2;
  std::int64_t& shift = node(id).wall_shift_us;
  shift += std::clamp(microseconds, -kWallStartUs - shift, kShiftMax - shift);
}

Timestamp World::wall(const Node& n) const {
  const auto passed =
      std::chrono::duration_cast<std::chrono::microseconds>(now_.since_origin()).count();
  return Timestamp(static_cast<std::uint64_t>(kWallStartUs + passed + n.wall_shift_us));
}

void World::set_clock_rate(NodeId id, std::int64_t ppm) {
  invariant(ppm >= -kClockRatePpmMax && ppm <= kClockRatePpmMax, "a clock is not that wrong");
  Node& n = node(id);
  n.clock_offset = local_now(n).since_origin();
  n.clock_since = now_;
  n.clock_ppm = ppm;
  coordination_.on_clock_rate(ppm);
  n.deadline = n.replica ? n.to_world(n.replica->next_deadline()) : Instant::never();
  for (auto& [key, request] : open_) {
    if (request.node != id || request.deadline == Instant::never()) continue;
    request.deadline = n.to_world(request.wait_ends);
    first_deadline_ = std::min(first_deadline_, request.deadline);
  }
}

std::int64_t World::clock_rate(NodeId id) const {
  return node(id).clock_ppm;
}

Instant World::local_now(const Node& n) const {
  const std::int64_t passed = (now_ - n.clock_since).count();
  const std::int64_t error =
      passed / kMillion * n.clock_ppm + passed % kMillion * n.clock_ppm / kMillion;
  return Instant(n.clock_offset + Duration(passed + error));
}

Instant World::Node::to_world(Instant local) const {
  if (local == Instant::never()) return local;
  const std::int64_t shown = (local.since_origin() - clock_offset).count();
  if (clock_ppm == 0 || shown <= 0) return clock_since + Duration(shown);
  // Rounded up, so that the node's clock has reached that time.
  const std::int64_t rate = kMillion + clock_ppm;
  const std::int64_t passed = shown / rate * kMillion + shown % rate * kMillion / rate + 1;
  return clock_since + Duration(passed);
}

Instant World::deadline(NodeId id) const {
  return node(id).deadline;
}

void World::fire(NodeId id) {
  Node& n = node(id);
  if (!n.replica) return;
  hash_.add(id.value());
  const bool led = n.role == engine::Role::leader;
  const std::uint64_t starts = n.starts;
  step(n, {engine::TimerFired{wall(n)}});
  if (n.replica && n.starts == starts) check_promptness(n, led);
  if (n.replica && n.host->tick_if_due()) follow_upkeep(n);
  // A timer that stays due would make the event loop spin.
  n.overdue_fires = n.replica && deadline(id) <= now_ ? n.overdue_fires + 1 : 0;
  if (n.overdue_fires == 100) safety_.violated("timer", id, "stays due after it was fired");
}

void World::note_fault(NodeId id, std::string_view name, const std::string& text) {
  Event event;
  event.kind = Event::Kind::fault;
  event.node = id;
  event.name = name;
  note(std::move(event), [&] { return text; });
}

void World::note_message(Event::Kind kind, const InFlight& flight, const char* why) {
  Event event;
  event.kind = kind;
  const bool arrived = kind == Event::Kind::arrived;
  event.node = arrived ? flight.to : flight.from;
  event.peer = arrived ? flight.from : flight.to;
  event.id = flight.id;
  event.name = paxos::name_of(flight.message);
  if (kind == Event::Kind::message) add_to(hash_, flight.message);
  if (wants_texts()) {
    event.take(trace::summarize(flight.message));
  } else if (listeners_.event) {
    const trace::Subject subject = trace::subject_of(flight.message);
    event.ballot = subject.ballot;
    event.slot = subject.slot;
  }
  note(std::move(event), [&] {
    return name(flight.from) + "→" + name(flight.to) + " " + describe(flight.message) + why;
  });
}

// --- network --------------------------------------------------------------------------------

void World::leave(Node& n, paxos::Envelope envelope) {
  // A node with forged blocks treats their slots as decided.
  const auto* accepted = std::get_if<paxos::Accepted>(&envelope.message);
  if (!n.forged || accepted == nullptr ||
      accepted->slot.value() > n.replica->applied().height().value()) {
    safety_.message_leaves(n.id, envelope.message, n.disk.durable(), n.disk.trimmed(),
                           n.disk.synced(), n.forged);
  }
  if (envelope.to == n.id || !std::ranges::binary_search(ids_, envelope.to)) {
    safety_.violated("message", n.id, "is sent to node " + name(envelope.to));
    return;
  }
  report_violation(n, promptness_.leaves(n.id, envelope.message, local_now(n)));
  const std::uint64_t id = ++next_message_;
  InFlight flight{id, n.id, envelope.to, std::move(envelope.message), now_};
  flight.incarnation = n.incarnation;
  flight.cluster_version = n.replica->applied().store().version();
  flight.log_position = n.log_position;
  if (is_cut(n.id, flight.to)) {
    note_message(Event::Kind::lost, flight, " (link cut)");
    return;
  }
  note_message(Event::Kind::message, flight, "");
  if (listeners_.sent) listeners_.sent(flight);
  in_flight_.emplace(id, std::move(flight));
}

void World::deliver(std::uint64_t id) {
  deliver_together({id});
}

void World::deliver_together(const std::vector<std::uint64_t>& ids) {
  std::vector<engine::Input> inputs;
  NodeId to = kNobody;
  for (const std::uint64_t id : ids) {
    auto taken = in_flight_.extract(id);
    if (taken.empty()) continue;
    InFlight& flight = taken.mapped();
    invariant(to == kNobody || to == flight.to, "one turn is the turn of one node");
    to = flight.to;
    if (is_cut(flight.from, flight.to) || !running(flight.to)) {
      note_message(Event::Kind::dropped, flight, running(flight.to) ? " (link cut)" : " (down)");
      continue;
    }
    // Each cluster version above the lowest has its own number of the peer protocol.
    if (flight.cluster_version > program(to)) {
      note_message(Event::Kind::dropped, flight, " (unknown protocol)");
      continue;
    }
    note_message(Event::Kind::arrived, flight, "");
    if (const auto* const for_upkeep = std::get_if<paxos::UpkeepMessage>(&flight.message)) {
      node(to).host->receive(flight.from, *for_upkeep);
      follow_upkeep(node(to));
      continue;
    }
    inputs.emplace_back(engine::Received{flight.from, std::move(flight.message), flight.incarnation,
                                         flight.log_position});
  }
  if (!inputs.empty() && running(to)) step(node(to), std::move(inputs));
}

void World::drop(std::uint64_t id) {
  const auto taken = in_flight_.extract(id);
  if (!taken.empty()) note_message(Event::Kind::dropped, taken.mapped(), " (dropped)");
}

std::uint64_t World::duplicate(std::uint64_t id) {
  InFlight copy = in_flight_.at(id);
  copy.id = ++next_message_;
  in_flight_.emplace(copy.id, copy);
  return copy.id;
}

InFlight World::withdraw(std::uint64_t id) {
  return std::move(in_flight_.extract(id).mapped());
}

void World::resubmit(InFlight flight) {
  flight.id = ++next_message_;
  in_flight_.emplace(flight.id, std::move(flight));
}

void World::close_connection(NodeId id, NodeId peer) {
  Node& n = node(id);
  if (!n.replica) return;
  note({.kind = Event::Kind::notice, .node = id, .name = "closed"},
       [&] { return name(id) + " sees its connection to node " + name(peer) + " close"; });
  promptness_.closed(id, peer, local_now(n));
  step(n, {engine::ConnectionClosed{peer}});
}

void World::report_busy(NodeId id, const engine::LinkBusy& busy) {
  if (running(id)) step(node(id), {busy});
}

// --- stepping -------------------------------------------------------------------------------

void World::step(Node& n, std::vector<engine::Input> inputs) {
  engine::Output out;
  for (auto& input : inputs) {
    const std::size_t sent = out.send_now.size();
    const PromptnessCheck::State before = standing(n);
    if (const auto* received = std::get_if<engine::Received>(&input)) {
      promptness_.arrived(n.id, received->from, received->message, before, local_now(n));
    }
    n.replica->step(std::move(input), local_now(n), out);
    promptness_.stepped(n.id, n.replica->membership(), n.replica->role() == engine::Role::leader);
    for (std::size_t i = sent; i < out.send_now.size(); ++i) {
      report_violation(
          n, promptness_.says(n.id, out.send_now[i].message, before, standing(n), local_now(n)));
    }
  }
  handle(n, std::move(out));
  if (!n.replica) return;
  check_node(n);
  n.deadline = n.to_world(n.replica->next_deadline());
  settle(n);
}

void World::settle(Node& n) {
  if (!n.instant_disk || n.settling) return;
  n.settling = true;
  bool writes = true;  // until there is no room
  while (n.replica && n.instant_disk) {
    if (writes && (n.disk.writing() || n.disk.full())) {
      complete_writes(n.id, n.disk.pending_count());
      writes = !n.disk.full();
    } else if (!n.loads.empty()) {
      serve_load(n.id);
    } else if (writes && n.wants_sync) {
      serve_sync(n.id);
      writes = !n.disk.full();
    } else if (!n.tasks.empty()) {
      run_task(n.id, n.tasks.begin()->first);
    } else {
      break;
    }
  }
  n.settling = false;
}

void World::check_node(Node& n) {
  n.replica->check_invariants();
  if (!n.forged) safety_.head_seen(n.id, n.replica->applied().head());
  check_repair(n);
}

void World::handle(Node& n, engine::Output out) {
  if (out.unknown_version) return end_for_version(n, out);
  for (const auto& notice : out.notices) note_notice(n, notice);
  const engine::Role role = n.replica->role();
  if (role == engine::Role::leader) n.led_with = n.replica->promised();
  if (role != n.role) {
    n.role = role;
    const paxos::Ballot promised = n.replica->promised();
    note({.kind = Event::Kind::role, .node = n.id, .name = to_string(role), .ballot = promised},
         [&] {
           return name(n.id) + " becomes " + std::string(to_string(role)) +
                  (role == engine::Role::leader ? " ballot=" + to_string(promised) : "");
         });
  }
  for (auto& envelope : out.send_now) leave(n, std::move(envelope));
  hand_over(n, std::move(out.persist));
  if (out.raise_directory) raise_directory(n, *out.raise_directory);
  for (std::size_t i = 0; i < out.new_blocks.size(); ++i) {
    const ledger::Block& block = out.new_blocks[i];
    const Height height = block.header.height;
    hash_.add(block.hash.view());
    Event applied{.kind = Event::Kind::block, .node = n.id, .slot = slot_of(height)};
    if (wants_texts()) applied.take(trace::summarize(block));
    note(std::move(applied), [&] {
      return name(n.id) + " block " + std::to_string(block.header.height.value()) + " " +
             describe_block(block);
    });
    if (!n.forged) safety_.block_decided(n.id, block);
    report_violation(n, checkpoints_.follow(history()));
    report_violation(n, versions_.follow(history()));
    coordination_.follow(history(), now_);
    report_violation(n, coordination_.violation());
    if (!n.forged) report_violation(n, versions_.stores(height, n.disk.wanted_version()));
    if (height.value() == n.disk.block_count() + 1) {
      n.disk.append_block(block, std::move(out.records[i]));
    }
  }
  for (auto& reply : out.replies) answer(n, std::move(reply));
  for (const auto& load : out.loads) {
    n.loads.push_back(load);
    if (listeners_.load_asked) listeners_.load_asked(n.id);
  }
  if (out.sync_blocks) {
    n.wants_sync = true;
    if (listeners_.sync_asked) listeners_.sync_asked(n.id);
  }
  add_tasks(n, out);
  if (out.outdated) {
    start_over(n);
  } else if (out.diverged_at) {
    note_fault(n.id, "diverged",
               name(n.id) + " finds that its chain is not the cluster's, at height " +
                   std::to_string(out.diverged_at->value()));
    n.disk.quarantine_blocks(Height(1));
    if (end_if_failed(n)) return;
    n.forged = false;
    repair(n, "its chain is not that of the majority");
  } else if (out.wrong_state_at) {
    rebuild_state(n, *out.wrong_state_at);
  }
}

void World::hand_over(Node& n, engine::Persist write) {
  if (write.records.empty() && write.send_after.empty()) return;
  if (n.is_restored) safety_.violated("restore", n.id, "votes with a directory that was put back");
  for (const auto& record : write.records) {
    safety_.record_handed_over(n.id, record);
    Event logged{.kind = Event::Kind::log,
                 .node = n.id,
                 .id = write.ticket.value(),
                 .name = trace::name_of(record)};
    if (wants_texts()) logged.take(trace::summarize(record));
    note(std::move(logged), [&] {
      return name(n.id) + " log: " + describe(record) +
             (n.instant_disk ? "" : " (not durable yet)");
    });
  }
  check_backlog(n, write);
  n.disk.begin_write(std::move(write));
  if (listeners_.write_begun) listeners_.write_begun(n.id);
}

}  // namespace paxledger::sim
