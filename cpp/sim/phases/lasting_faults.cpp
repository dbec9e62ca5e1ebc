#include "sim/phases/lasting_faults.hpp"

#include <algorithm>
#include <utility>

#include "sim/run/timed_requests.hpp"

namespace paxledger::sim {

namespace {

// Behind a slow link the bound may be minutes. The phase waits at most this many timeouts.
constexpr std::int64_t kLastingWaitTimeouts = 40;

}  // namespace

Simulation::LastingFaults::LastingFaults(Simulation& run)
    : run_(run), world_(*run.world_), prng_(Seed{run.timing_.next()}) {}

void Simulation::LastingFaults::run(Duration length) {
  run_.end_random_faults();
  if (!choose_majority()) return;
  run_.clients_held_ = true;
  connect_majority();
  std::vector<NodeId> later;
  for (const NodeId node : others_) {
    if (prng_.chance(1, 4)) disturb(node);
    if (prng_.chance(2, 3) || node == run_.leader()) later.push_back(node);
  }
  TimedRequests& timed = *run_.timed_;
  timed.send_every(run_.plan_.profile.options.timing.election_timeout / 3);
  pass(TimedRequests::kSettleTimeouts + 1);
  for (const NodeId node : later) disturb(node);
  run_.pass(length);

  timed.send_every(std::nullopt);
  for (std::int64_t left = kLastingWaitTimeouts; left > 0 && timed.waits(); --left) pass(1);
}

void Simulation::LastingFaults::pass(std::int64_t timeouts) {
  run_.pass(timeouts * run_.plan_.profile.options.timing.election_timeout);
}

// The leader mostly stays outside, because it must then give way or be bypassed.
bool Simulation::LastingFaults::choose_majority() {
  std::vector<NodeId> nodes = world_.nodes();
  for (std::size_t i = nodes.size(); i > 1; --i) std::swap(nodes[i - 1], nodes[prng_.below(i)]);
  const auto leader = std::ranges::find(nodes, run_.leader());
  if (leader != nodes.end() && prng_.chance(3, 4)) std::swap(*leader, nodes.back());
  const std::size_t size = world_.history().newest_epoch().membership.quorum_size();
  for (const NodeId node : nodes) {
    if (majority_.size() < size) run_.heal_node(node);
    const bool joins = majority_.size() < size && run_.timed_->could_serve(node);
    (joins ? majority_ : others_).push_back(node);
  }
  return majority_.size() == size;
}

void Simulation::LastingFaults::connect_majority() {
  std::vector<Link> links;
  for (const NodeId node : majority_) {
    for (const NodeId peer : majority_) {
      if (peer != node) links.push_back({node, peer});
    }
  }
  if (links.empty()) return;
  run_.inflict({.kind = FaultKind::mend, .links = links});
  run_.inflict({.kind = FaultKind::disturb, .links = links});
}

void Simulation::LastingFaults::disturb(NodeId node) {
  if (prng_.chance(3, 4)) return disturb_links(node);
  static constexpr FaultKind kKinds[] = {FaultKind::crash, FaultKind::kill, FaultKind::pause,
                                         FaultKind::slow_disk, FaultKind::full_disk};
  Fault fault{.kind = kKinds[prng_.below(std::size(kKinds))], .node = node, .draw = prng_.next()};
  if (fault.kind == FaultKind::slow_disk) fault.duration = std::chrono::hours(1);
  run_.inflict(fault);
}

// All links of the node get the same fault, in one direction or in both; or each gets its own.
void Simulation::LastingFaults::disturb_links(NodeId node) {
  const std::uint64_t directions = prng_.below(4);
  std::vector<Link> links;
  for (const NodeId peer : world_.nodes()) {
    if (peer != node && directions != 0) links.push_back({node, peer});
    if (peer != node && directions != 1) links.push_back({peer, node});
  }
  if (prng_.chance(2, 3)) {
    Fault fault = draw_link_fault();
    fault.links = std::move(links);
    return run_.inflict(fault);
  }
  for (const Link& link : links) {
    Fault fault = draw_link_fault();
    fault.links = {link};
    if (prng_.chance(1, 2)) run_.inflict(fault);
  }
}

Fault Simulation::LastingFaults::draw_link_fault() {
  LinkEffect effect;
  switch (prng_.below(8)) {
    case 0:
    case 1:
      return {.kind = FaultKind::cut};
    case 2:
      effect.drop_permille = static_cast<std::uint32_t>(prng_.between(50, 950));
      break;
    case 3:
      effect.bytes_per_second = prng_.between(2000, 50'000);
      break;
    default:
      effect.drop_large_permille = 1000;
      effect.above_bytes = prng_.between(60, TimedRequests::kLargeValueBytes);
      effect.stalls = prng_.chance(1, 2);
      break;
  }
  return {.kind = FaultKind::disturb, .effect = effect};
}

}  // namespace paxledger::sim
