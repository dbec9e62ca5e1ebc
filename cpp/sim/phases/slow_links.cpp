#include "sim/phases/slow_links.hpp"

#include <algorithm>

#include "network/wire/peer/peer_lanes.hpp"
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

void Simulation::SlowLinks::run() {
  const auto& nodes = world_.nodes();
  // Such a node may find its damage only now.
  const auto is_damaged = [this](NodeId node) { return world_.disk(node).is_damaged(); };
  if (nodes.size() == 1 || std::any_of(nodes.begin(), nodes.end(), is_damaged)) return;
  paxos::Ballot ballot = run_.await_steady_leader();
  // Only a preferred leader stays for good.
  const std::vector<std::uint64_t>& preferred = profile_.options.preferred;
  if (!run_.failed() && !preferred.empty() &&
      std::ranges::count(preferred, ballot.node.value()) == 0) {
    run_.ask_to_lead(NodeId(static_cast<std::uint32_t>(preferred.front())), kSlowLinksLimit);
    run_.pass(profile_.options.timing.election_timeout);  // The next step drops all messages.
    ballot = run_.await_steady_leader();
  }
  if (run_.failed()) return;
  slow_down_links();
  const auto stays = [&] {
    const auto status = world_.status(ballot.node);
    if (status.role == engine::Role::leader && status.promised == ballot) return true;
    run_.fail(RunVerdict::liveness, "slow link: node " + name(ballot.node) +
                                        " lost the lead, with no fault but slow links");
    return false;
  };

  // One node may get the value only later, in a block or a snapshot.
  NodeId away = draw_node();
  if (nodes.size() < 3 || away == ballot.node) away = kNobody;
  if (away != kNobody) world_.kill(away, nullptr);
  NodeId asked = draw_node();
  if (asked == away) asked = ballot.node;
  run_.on_transmit_ = [&run = run_](const InFlight& flight) { check_not_resent(run, flight); };
  (void)run_.request(asked, Operation::Kind::put, "large", std::string(kLargeValueBytes, 'x'),
                     kSlowLinksLimit);
  run_.wait_for("long after a large value was sent", kSlowLinksLimit, [&](auto* why) {
    if (!world_.replica(ballot.node).applied().store().find("large")) *why = "it is not chosen";
    return !stays() || why->empty();
  });
  if (away != kNobody) world_.restart(away);
  probes_.restart();
  run_.wait_for("long after a large value was chosen", kSlowLinksLimit, [&](auto* why) {
    probes_.send_reads();
    return !stays() || probes_.serves(why);
  });
  run_.on_transmit_ = nullptr;
  run_.network_.clear_effects();
}

void Simulation::SlowLinks::slow_down_links() {
  const std::uint64_t slowest_us =
      kSlowestElectionTimeouts * microseconds_of(profile_.options.timing.election_timeout);
  for (const NodeId from : world_.nodes()) {
    for (const NodeId to : world_.nodes()) {
      const std::uint64_t takes_us = prng_.between(1, slowest_us);
      const std::uint64_t rate =
          std::max<std::uint64_t>(kLargeValueBytes * 1'000'000 / takes_us, 1);
      if (from != to) run_.network_.disturb({from, to}, {.bytes_per_second = rate});
    }
  }
}

void Simulation::SlowLinks::check_not_resent(Simulation& run, const InFlight& flight) {
  if (!has_large_value(flight)) return;
  for (const auto& [id, other] : run.world().in_flight()) {
    if (other.to != flight.to || other.due <= run.world().now()) continue;
    if (!has_large_value(other)) continue;
    run.fail(RunVerdict::liveness, "resent: node " + name(flight.from) +
                                       " sends a large value to node " + name(flight.to) + " in " +
                                       paxos::name_of(flight.message) +
                                       ", while it is on its way there from node " +
                                       name(other.from) + " in " + paxos::name_of(other.message));
  }
}

}  // namespace paxledger::sim
