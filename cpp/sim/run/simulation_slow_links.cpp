// A phase at the end of some runs: a large value crosses slow links, and nothing else goes wrong.
// The leader must stay, and the value must not be sent to a node while it is on its way there.
#include <algorithm>

#include "network/wire/peer/peer_lanes.hpp"
#include "sim/run/simulation.hpp"
#include "sim/run/timed_requests.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

namespace {

constexpr std::size_t kLargeValueBytes = 20'000;
constexpr std::uint64_t kSlowestElectionTimeouts = 4;  // for the value on one link
constexpr Duration kSlowLinksLimit = std::chrono::seconds(60);

// The upkeep asks several peers for the same bytes on purpose, in order to compare them.
bool has_large_value(const InFlight& flight) {
  return !std::holds_alternative<paxos::UpkeepMessage>(flight.message) &&
         wire::payload_bytes(flight.message) >= kLargeValueBytes;
}

}  // namespace

void Simulation::await_slow_links() {
  const auto& nodes = world_->nodes();
  // Such a node may find its damage only now.
  const auto is_damaged = [this](NodeId node) { return world_->disk(node).is_damaged(); };
  if (nodes.size() == 1 || std::any_of(nodes.begin(), nodes.end(), is_damaged)) return;
  paxos::Ballot ballot = await_steady_leader();
  // Only a preferred leader stays for good.
  const std::vector<std::uint64_t>& preferred = plan_.profile.options.preferred;
  if (!failed() && !preferred.empty() && std::ranges::count(preferred, ballot.node.value()) == 0) {
    ask_to_lead(NodeId(static_cast<std::uint32_t>(preferred.front())), kSlowLinksLimit);
    pass(plan_.profile.options.timing.election_timeout);  // The next step drops all messages.
    ballot = await_steady_leader();
  }
  if (failed()) return;
  slow_down_links();
  const auto stays = [&] {
    const auto status = world_->status(ballot.node);
    if (status.role == engine::Role::leader && status.promised == ballot) return true;
    fail(RunVerdict::liveness,
         "slow link: node " + name(ballot.node) + " lost the lead, with no fault but slow links");
    return false;
  };

  // One node may get the value only later, in a block or a snapshot.
  NodeId away = nodes[timing_.below(nodes.size())];
  if (nodes.size() < 3 || away == ballot.node) away = kNobody;
  if (away != kNobody) world_->kill(away, nullptr);
  NodeId asked = nodes[timing_.below(nodes.size())];
  if (asked == away) asked = ballot.node;
  writes_large_value_ = true;
  (void)request(asked, Operation::Kind::put, "large", std::string(kLargeValueBytes, 'x'),
                kSlowLinksLimit);
  wait_for("long after a large value was sent", kSlowLinksLimit, [&](auto* why) {
    if (!world_->replica(ballot.node).applied().store().find("large")) *why = "it is not chosen";
    return !stays() || why->empty();
  });
  if (away != kNobody) world_->restart(away);
  probed_.clear();
  wait_for("long after a large value was chosen", kSlowLinksLimit, [&](auto* why) {
    probe_all();
    return !stays() || serves(why);
  });
  writes_large_value_ = false;
  network_.clear_effects();
}

paxos::Ballot Simulation::await_steady_leader() {
  clients_stopped_ = true;
  // A late message from the time of faults would be another fault.
  while (!world_->in_flight().empty()) world_->drop(world_->in_flight().begin()->first);
  // For so long, a node may still hold an earlier loss against the leader.
  const Duration steady = TimedRequests::patience_of(plan_.profile.options.timing);
  Instant since = world_->now();
  paxos::Ballot ballot;
  wait_for("long after everything was healed", kSlowLinksLimit, [&](auto* why) {
    probe_all();
    for (const NodeId node : world_->nodes()) {
      if (!world_->running(node) || world_->replica(node).promised() <= ballot) continue;
      ballot = world_->replica(node).promised();
      since = world_->now();
    }
    if (world_->now() - since < steady) *why = "no leader stays";
    return why->empty() && serves(why);
  });
  return ballot;
}

void Simulation::slow_down_links() {
  const std::uint64_t slowest_us =
      kSlowestElectionTimeouts * microseconds_of(plan_.profile.options.timing.election_timeout);
  for (const NodeId from : world_->nodes()) {
    for (const NodeId to : world_->nodes()) {
      const std::uint64_t takes_us = timing_.between(1, slowest_us);
      const std::uint64_t rate =
          std::max<std::uint64_t>(kLargeValueBytes * 1'000'000 / takes_us, 1);
      if (from != to) network_.disturb({from, to}, {.bytes_per_second = rate});
    }
  }
}

void Simulation::check_not_resent(const InFlight& flight) {
  if (!has_large_value(flight)) return;
  for (const auto& [id, other] : world_->in_flight()) {
    if (other.to != flight.to || other.due <= world_->now()) continue;
    if (!has_large_value(other)) continue;
    fail(RunVerdict::liveness,
         "resent: node " + name(flight.from) + " sends a large value to node " + name(flight.to) +
             " in " + paxos::name_of(flight.message) + ", while it is on its way there from node " +
             name(other.from) + " in " + paxos::name_of(other.message));
  }
}

}  // namespace paxledger::sim
