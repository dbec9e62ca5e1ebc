#include "core/engine/consensus/health.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>

namespace paxledger::engine {
namespace {

constexpr std::size_t kAnySize = 1;  // H6

// The health of a peer with which heartbeats pass in both directions. Null for any other, and for
// a program that tells none.
const paxos::Health* health_of(NodeId peer, const paxos::Election& election, Instant now) {
  if (!election.hears(peer, now)) return nullptr;
  const auto& health = election.peers().at(peer).last.health;
  return health && health->hears_you ? &*health : nullptr;
}

// The heartbeat of another node that leads, if this node follows it.
const paxos::Heartbeat* heartbeat_of_leader(const Step& step) {
  const auto leader = step.election.peers().find(step.election.leader());
  if (leader == step.election.peers().end()) return nullptr;
  return step.election.hears_healthy_leader(step.now) ? &leader->second.last : nullptr;
}

// Whether this node and the other voters that `count` are a majority.
template <class Counts>
bool is_majority(const Step& step, const Counts& counts) {
  const auto others = std::ranges::count_if(step.election.peers(), [&](const auto& entry) {
    const auto& [node, peer] = entry;
    return step.membership.contains(node) && !peer.last.non_voting && counts(node, peer.last);
  });
  return static_cast<std::size_t>(others) + 1 >= step.membership.quorum_size();
}

}  // namespace

std::vector<paxos::Envelope> HealthWatch::judge(const Own& own, const Links& links,
                                                const Step& step) {
  tests_.forget_if(
      [&](NodeId peer) { return health_of(peer, step.election, step.now) == nullptr; });
  // A disk that has lagged counts as slow for a time that does not grow with the resend interval.
  if (own.disk_lags) disk_slow_until_ = step.now + 3 * step.settings.timing.election_timeout;
  if (own.is_late) watch_own_links(step);
  std::vector<paxos::Envelope> probes = losses_.take_due(links, step);
  own_.stuck_bytes = static_cast<std::uint32_t>(stuck_bytes(own, step));
  const std::size_t tested_bytes = begin_tests(links, step);

  own_.is_preferred = step.settings.is_preferred;
  own_.disk_slow = step.now < disk_slow_until_;
  own_.can_lead = own.may_run && !own_.disk_slow && has_usable_majority(step);
  own_.is_tested = own_.can_lead && has_tested_majority(tested_bytes, step);
  own_.reaches_leader = reaches_leader(step);
  if (own_.reaches_leader || step.election.leader() == step.settings.self) {
    cut_off_since_.reset();
  } else if (!cut_off_since_) {
    cut_off_since_ = step.now;
  }
  detour_ = find_detour(step);

  standing_.leader_fails = own_.stuck_bytes > 0 && heartbeat_of_leader(step) != nullptr;
  standing_.challenges = standing_.leader_fails && own_.is_tested;
  standing_.yields_for = time_to_yield(step);
  std::ranges::move(tests_.take_due(links, step.now), std::back_inserter(probes));
  report_lost_data(step);
  return probes;
}

void HealthWatch::report_lost_data(const Step& step) {
  for (const auto& [node, peer] : step.election.peers()) {
    if (tests_.lost_bytes(node) > 0) {
      if (!reported_.insert(node).second) continue;
      step.notice(Notice::Level::warning, "large packets do not reach " + node_name(node) +
                                              ", although heartbeats do; check the MTU");
    } else if (reported_.erase(node) > 0 && tests_.passes(node, 0, step.now)) {
      step.notice(Notice::Level::info, "large packets reach " + node_name(node) + " again");
    }
  }
}

// H6.
void HealthWatch::watch_own_links(const Step& step) {
  for (const paxos::Member& voter : step.membership.voters()) losses_.watch(voter.node, step);
  const auto is_sound = [&](NodeId node, const paxos::Heartbeat& /*last*/) {
    return step.election.hears(node, step.now) && !losses_.is_lossy(node);
  };
  const auto is_lossy = [&](const paxos::Member& voter) { return losses_.is_lossy(voter.node); };
  if (std::ranges::any_of(step.membership.voters(), is_lossy) && !is_majority(step, is_sound)) {
    lossy_until_ = step.now + step.settings.stall_timeout();
  }
}

// H1, H6, H7.
std::size_t HealthWatch::stuck_bytes(const Own& own, const Step& step) const {
  const paxos::Heartbeat* leader = heartbeat_of_leader(step);
  if (leader == nullptr) {
    const bool fails_any_size = step.now < lossy_until_ || own.refuses_on_old_news;
    return std::max(own.stalled_bytes, fails_any_size ? kAnySize : 0);
  }
  const std::size_t stalled = leader->leading && leader->health ? leader->health->stuck_bytes : 0;
  const bool has_no_way = cut_off_since_ && detour_ == kNobody &&
                          step.now - *cut_off_since_ >= step.settings.timing.election_timeout;
  const bool fails_any_size = has_no_way || losses_.is_lossy(step.election.leader());
  return std::max(
      {stalled, tests_.lost_bytes(step.election.leader()), fails_any_size ? kAnySize : 0});
}

// H2. A preferred node also tests its links before it gets the lead.
std::size_t HealthWatch::begin_tests(const Links& links, const Step& step) {
  std::size_t bytes = own_.stuck_bytes;
  for (const paxos::Member& voter : step.membership.voters()) {
    if (const paxos::Health* health = health_of(voter.node, step.election, step.now)) {
      bytes = std::max<std::size_t>(bytes, health->stuck_bytes);
    }
  }
  const paxos::Heartbeat* leader = heartbeat_of_leader(step);
  const bool wants_lead = step.settings.is_preferred && leader != nullptr && leader->health &&
                          !leader->health->is_preferred;
  for (const paxos::Member& voter : step.membership.voters()) {
    if (bytes > 0) losses_.watch(voter.node, step);
    const bool is_stuck = links.is_stuck(voter.node, step.now);
    if (is_stuck) tests_.doubt(voter.node);
    if (bytes > 0 || wants_lead || is_stuck) suspect(voter.node, bytes, step);
  }
  return bytes;
}

void HealthWatch::suspect(NodeId peer, std::size_t bytes, const Step& step) {
  if (health_of(peer, step.election, step.now) != nullptr) tests_.begin(peer, bytes, step.now);
}

bool HealthWatch::has_usable_majority(const Step& step) const {
  return is_majority(step, [&](NodeId node, const paxos::Heartbeat& last) {
    const bool hears_this_node = !last.health || last.health->hears_you;
    return step.election.hears(node, step.now) && hears_this_node &&
           !loses_data(node, step.election);
  });
}

// H3.
bool HealthWatch::has_tested_majority(std::size_t bytes, const Step& step) const {
  return is_majority(step, [&](NodeId node, const paxos::Heartbeat& last) {
    if (own_.stuck_bytes > 0 && node == step.election.leader()) return false;
    if (losses_.is_lossy(node) || (bytes == kAnySize && !losses_.is_clean(node))) return false;
    const paxos::Health* health = health_of(node, step.election, step.now);
    return health != nullptr && !health->loses_data && !health->disk_slow && !last.disk_full &&
           tests_.passes(node, bytes, step.now);
  });
}

// H4. The timer of a node that does not yield is due within two election timeouts. A node that
// cannot send comes last, because one that cannot receive still commits the writes of its own
// clients. In the first election since its start, a node also lets a preferred voter run first.
Duration HealthWatch::time_to_yield(const Step& step) const {
  bool cannot_send = false;
  bool cannot_receive = false;
  bool hears_preferred = false;
  for (const paxos::Member& voter : step.membership.voters()) {
    const paxos::Health* health = health_of(voter.node, step.election, step.now);
    if (health == nullptr) continue;
    cannot_send = cannot_send || tests_.lost_bytes(voter.node) > 0;
    cannot_receive = cannot_receive || health->loses_data;
    hears_preferred = hears_preferred || health->is_preferred;
  }
  const Duration timeout = step.settings.timing.election_timeout;
  if ((cannot_send || cannot_receive) && !has_usable_majority(step)) {
    return (cannot_send ? 4 : 3) * timeout;
  }
  const bool is_first_election = step.election.leader_ballot().is_none();
  const bool gives_precedence = is_first_election && hears_preferred && !step.settings.is_preferred;
  return gives_precedence ? 3 * timeout : Duration::zero();
}

bool HealthWatch::reaches_leader(const Step& step) const {
  const paxos::Heartbeat* leader = heartbeat_of_leader(step);
  if (leader == nullptr) return false;
  if (leader->health && !leader->health->hears_you) return false;
  return tests_.lost_bytes(step.election.leader()) == 0 &&
         !losses_.is_lossy(step.election.leader());
}

// H5. The node keeps its detour while that works, because a change makes it send everything again.
NodeId HealthWatch::find_detour(const Step& step) const {
  // If the leader is gone, the peers need a moment to say so.
  const Duration wait = step.settings.timing.election_timeout / 2;
  if (!cut_off_since_ || step.now - *cut_off_since_ < wait) return kNobody;
  const auto is_way = [&](NodeId node) {
    const paxos::Health* health = health_of(node, step.election, step.now);
    return health != nullptr && health->reaches_leader && tests_.lost_bytes(node) == 0 &&
           step.election.peers().at(node).last.leader != step.settings.self;
  };
  // A lossy link to the leader is still a way, so only a clean detour is worth its second hop.
  const bool has_lossy_way =
      heartbeat_of_leader(step) != nullptr && losses_.is_lossy(step.election.leader());
  if (is_way(detour_) && !losses_.is_lossy(detour_)) return detour_;
  for (const auto& [node, peer] : step.election.peers()) {
    if (is_way(node) && (has_lossy_way ? losses_.is_clean(node) : !losses_.is_lossy(node)))
      return node;
  }
  return is_way(detour_) && !has_lossy_way ? detour_ : kNobody;
}

bool HealthWatch::relays_for(NodeId peer, const Step& step) const {
  if (!own_.reaches_leader || heartbeat_of_leader(step) == nullptr) return false;
  // A peer that takes this node for the leader has merely not heard of the new one yet.
  const paxos::Heartbeat& last = step.election.peers().at(peer).last;
  return last.health && last.leader != step.settings.self && peer != step.election.leader();
}

void HealthWatch::on_new_leader() {
  own_.stuck_bytes = 0;
  lossy_until_ = {};
  own_.reaches_leader = false;
  cut_off_since_.reset();
  detour_ = kNobody;
}

void HealthWatch::on_peers_changed(const paxos::Election& election) {
  if (!election.peers().contains(detour_)) detour_ = kNobody;
}

paxos::Health HealthWatch::told_to(NodeId peer, const paxos::Election& election,
                                   Instant now) const {
  paxos::Health health = own_;
  health.hears_you = election.hears(peer, now) && !election.hears_only_data(peer, now);
  health.loses_data = tests_.lost_bytes(peer) > 0;
  return health;
}

bool HealthWatch::loses_data(NodeId peer, const paxos::Election& election) const {
  const auto& health = election.peers().at(peer).last.health;
  return tests_.lost_bytes(peer) > 0 || (health && health->loses_data);
}

Holdup HealthWatch::holdup(NodeId peer, const Links& links, const paxos::Election& election,
                           const Timing& timing, Instant now) const {
  if (!election.hears(peer, now)) return Holdup::none;
  const paxos::Health* health = health_of(peer, election, now);
  if (health != nullptr && tests_.lost_bytes(peer) > 0) return Holdup::lost_data;
  if (health != nullptr && health->disk_slow) return Holdup::slow_disk;
  return links.backlog_age(peer, now) >= timing.election_timeout ? Holdup::slow_link : Holdup::none;
}

}  // namespace paxledger::engine
