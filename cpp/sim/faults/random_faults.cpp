#include "sim/faults/random_faults.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace paxledger::sim {

using std::chrono::milliseconds;

namespace {

std::string list_of(const std::vector<NodeId>& nodes) {
  std::string text;
  for (const NodeId node : nodes) text += (text.empty() ? "" : " ") + std::to_string(node.value());
  return text;
}

void add_both(std::vector<Link>& links, NodeId a, NodeId b) {
  links.push_back({a, b});
  links.push_back({b, a});
}

}  // namespace

std::string RandomFaults::partition_text(const std::vector<NodeId>& side,
                                         const std::vector<NodeId>& rest) {
  return "partition " + list_of(side) + " | " + list_of(rest);
}

RandomFaults::RandomFaults(const World& world, Prng prng, const Profile& profile, After after,
                           Act act)
    : world_(world),
      prng_(prng),
      profile_(profile),
      after_([this, after = std::move(after)](Duration delay, std::function<void()> what) {
        // Planned faults are dropped once everything is healed.
        after(delay, [this, what = std::move(what)] {
          if (!stopped_) what();
        });
      }),
      act_(std::move(act)) {}

void RandomFaults::act(FaultKind kind, NodeId node) {
  act_({.kind = kind, .node = node, .draw = prng_.next()});
}

void RandomFaults::act_for(FaultKind kind, NodeId node, Duration duration) {
  act_({.kind = kind, .node = node, .duration = duration});
}

bool RandomFaults::is_healthy(NodeId node) const {
  if (!world_.running(node) || world_.disk(node).is_damaged()) return false;
  const auto status = world_.status(node);
  return !status.non_voting && !status.repairing;
}

bool RandomFaults::has_role(NodeId node, engine::Role role) const {
  return world_.running(node) && world_.replica(node).role() == role;
}

NodeId RandomFaults::leader() const {
  for (const NodeId node : world_.nodes()) {
    if (has_role(node, engine::Role::leader)) return node;
  }
  return kNobody;
}

// Half of all faults hit a leader, if there is one, because that finds the most.
NodeId RandomFaults::choose_node() {
  const auto& nodes = world_.nodes();
  if (prng_.chance(1, 2)) {
    if (const NodeId leads = leader(); leads != kNobody) return leads;
  }
  return nodes[prng_.below(nodes.size())];
}

void RandomFaults::inject() {
  const NodeId node = choose_node();
  const FaultProfile& faults = profile_.faults;
  const bool can_heal = world_.versions().newest() >= paxos::UpkeepMessage::kProgramMin;
  if (can_heal && faults.rot && prng_.chance(1, 4)) return rot_files();
  if (can_heal && faults.replacements && prng_.chance(1, 8)) return replace_disks_from(0);
  if (faults.disks && prng_.chance(faults.sequences_in_ten, 10)) {
    switch (prng_.below(3)) {
      case 0:
        return lose_disks_after_decision();
      case 1:
        return forget_a_vote();
      default:
        return interrupt_an_election();
    }
  }
  if (faults.versions && prng_.chance(1, 3)) return change_programs();
  if (disturb_disk(node)) return;
  if (faults.members && prng_.chance(1, 4)) return change_members();
  if (faults.slow_links && prng_.chance(1, 5)) return limit_links();
  if (faults.links && profile_.network.closes && prng_.chance(1, 10)) return reset_connections();
  switch (prng_.below(10)) {
    case 0:
      if (faults.partitions) cut_links();
      break;
    case 1:
      if (faults.partitions) act(FaultKind::mend, kNobody);
      break;
    case 2:
      if (faults.crashes || faults.kills) crash_some();
      break;
    case 3:
      if (faults.disks) lose_disk_for_a_while();
      break;
    case 4:
      if (faults.pauses)
        act_for(FaultKind::pause, node, milliseconds(prng_.between(1, faults.pause_ms_max)));
      break;
    case 5:
      if (faults.slow_disks) {
        act_for(FaultKind::slow_disk, node, milliseconds(prng_.between(1, 500)));
      }
      break;
    case 6:
      if (faults.pauses && faults.partitions) pause_leader();
      break;
    case 7:
      if (faults.links) disturb_link();
      break;
    case 8:
      if (faults.kills && faults.partitions) restart_unheard();
      break;
    default:
      if (faults.clocks) disturb_clock(node);
      break;
  }
}

// Any set of voters may follow any other.
void RandomFaults::change_members() {
  const NodeId leads = leader();
  if (leads == kNobody) return;
  if (prng_.chance(1, 4)) return act(FaultKind::hand_over, leads);
  std::uint64_t voters = prng_.between(1, (std::uint64_t{1} << world_.nodes().size()) - 1);
  if (prng_.chance(1, 2)) {  // one node more or less
    voters = std::uint64_t{1} << prng_.below(world_.nodes().size());
    for (const auto& voter : world_.history().newest_epoch().membership.voters()) {
      voters ^= std::uint64_t{1} << (voter.node.value() - 1);
    }
    if (voters == 0) return;
  }
  const Fault fault{
      .kind = FaultKind::set_voters, .node = leads, .amount = static_cast<std::int64_t>(voters)};
  if (tolerates(voters_of(fault), kNobody)) act_(fault);
}

void RandomFaults::install(NodeId node, Version program) {
  act_({.kind = FaultKind::install, .node = node, .amount = program.value(), .draw = prng_.next()});
}

// Nodes go back to an old program at any time, also when that is too late, and with an empty disk.
void RandomFaults::change_programs() {
  const NodeId node = choose_node();
  const Version old(static_cast<Version::rep>(prng_.between(1, kv::kVersionMax.value() - 1)));
  switch (prng_.below(5)) {
    case 0:
      for (const NodeId each : world_.nodes()) {
        if (world_.program(each) == kv::kVersionMax) continue;
        after_(milliseconds(prng_.between(1, 300)),
               [this, each] { install(each, kv::kVersionMax); });
      }
      break;
    case 1:
      install(node, kv::kVersionMax);
      break;
    case 2:
      if (profile_.faults.disks && prng_.chance(1, 2)) lose_disk(node);
      install(node, old);
      after_(milliseconds(prng_.between(1, 2000)),
             [this, node] { install(node, kv::kVersionMax); });
      break;
    case 3:
      // Just when the version is about to rise.
      when([this, node,
            old] { return world_.running(node) && world_.status(node).versions.directory > old; },
           [this, old] { install(choose_node(), old); });
      break;
    default:
      if (world_.versions().newest() == kFirstVersion || prng_.chance(1, 4))
        act(FaultKind::write_large, node);
      break;
  }
}

void RandomFaults::disturb_clock(NodeId node) {
  if (prng_.chance(1, 2)) {
    return set_clock_rate(node, static_cast<std::int64_t>(prng_.below(100'000)) - 50'000);
  }
  // By up to ten minutes, or forty days.
  const std::int64_t scale = prng_.chance(1, 2) ? 1 : 6000;
  const auto jump_us = static_cast<std::int64_t>(prng_.below(1'200'000'000)) - 600'000'000;
  act_({.kind = FaultKind::clock_jump, .node = node, .amount = scale * jump_us});
}

void RandomFaults::set_clock_rate(NodeId node, std::int64_t ppm) {
  act_({.kind = FaultKind::clock_rate, .node = node, .amount = ppm});
}

void RandomFaults::disturb(std::vector<Link> links, const LinkEffect& effect) {
  act_({.kind = FaultKind::disturb, .links = std::move(links), .effect = effect});
}

void RandomFaults::disturb_link() {
  const auto& nodes = world_.nodes();
  const NodeId a = choose_node();
  const NodeId b = nodes[prng_.below(nodes.size())];
  if (a == b) return;
  std::vector<Link> links{{a, b}};
  if (prng_.chance(1, 2)) links.push_back({b, a});
  LinkEffect effect;
  if (prng_.chance(1, 2)) effect.drop_permille = static_cast<std::uint32_t>(prng_.below(900));
  if (prng_.chance(1, 3)) effect.duplicate_permille = static_cast<std::uint32_t>(prng_.below(500));
  if (prng_.chance(1, 3)) effect.reorder_permille = static_cast<std::uint32_t>(prng_.below(500));
  if (prng_.chance(1, 2)) {
    effect.delay =
        milliseconds(prng_.below(prng_.chance(1, 4) ? profile_.faults.pause_ms_max : 200));
  }
  if (prng_.chance(1, 2)) effect.jitter = milliseconds(prng_.below(100));
  disturb(links, effect);
  after_(milliseconds(prng_.between(50, 2000)), [this, links] { disturb(links, {}); });
}

// Messages are small here, so these links are very slow.
void RandomFaults::limit_links() {
  const NodeId slow = choose_node();
  std::vector<Link> links;
  for (const NodeId other : world_.nodes()) {
    if (other != slow && prng_.chance(3, 4)) add_both(links, slow, other);
  }
  if (links.empty()) return;
  disturb(links, {.bytes_per_second = prng_.between(500, 50'000)});
  after_(milliseconds(prng_.between(50, 2000)), [this, links] { disturb(links, {}); });
}

// Some peers wrongly believe that a process has ended.
void RandomFaults::reset_connections() {
  const NodeId chosen = choose_node();
  Fault fault{.kind = FaultKind::reset};
  for (const NodeId other : world_.nodes()) {
    if (other != chosen && prng_.chance(1, 2)) fault.links.push_back({other, chosen});
  }
  if (!fault.links.empty()) act_(fault);
}

void RandomFaults::cut(std::vector<Link> links, std::string label) {
  if (links.empty()) return;
  act_({.kind = FaultKind::cut, .links = std::move(links), .label = std::move(label)});
}

void RandomFaults::cut_links() {
  const auto& nodes = world_.nodes();
  std::vector<Link> links;
  switch (prng_.below(5)) {
    case 0: {  // one link, one way
      const NodeId a = nodes[prng_.below(nodes.size())];
      const NodeId b = nodes[prng_.below(nodes.size())];
      if (a != b) cut({{a, b}}, "");
      break;
    }
    case 1: {  // one node, fully or one way
      const NodeId alone = choose_node();
      const std::uint64_t how = prng_.below(3);
      static constexpr const char* kHow[] = {"", " from hearing others", " from being heard"};
      for (const NodeId other : nodes) {
        if (other == alone) continue;
        if (how != 1) links.push_back({alone, other});
        if (how != 2) links.push_back({other, alone});
      }
      cut(std::move(links), "isolate " + std::to_string(alone.value()) + kHow[how]);
      break;
    }
    case 2: {  // two sides
      std::vector<NodeId> side;
      std::vector<NodeId> rest;
      for (const NodeId n : nodes) (prng_.chance(1, 2) ? side : rest).push_back(n);
      for (const NodeId a : side) {
        for (const NodeId b : rest) add_both(links, a, b);
      }
      cut(std::move(links), partition_text(side, rest));
      break;
    }
    case 3: {  // a chain: only neighbours hear each other
      for (std::size_t i = 0; i < nodes.size(); ++i) {
        for (std::size_t j = i + 2; j < nodes.size(); ++j) add_both(links, nodes[i], nodes[j]);
      }
      cut(std::move(links), "chain of all nodes");
      break;
    }
    default: {  // all nodes hear only one node
      const NodeId hub = nodes[prng_.below(nodes.size())];
      for (const NodeId a : nodes) {
        for (const NodeId b : nodes) {
          if (a < b && a != hub && b != hub) add_both(links, a, b);
        }
      }
      cut(std::move(links), "star around " + std::to_string(hub.value()));
      break;
    }
  }
}

void RandomFaults::crash_some() {
  const FaultProfile& faults = profile_.faults;
  const bool power = faults.crashes && (!faults.kills || prng_.chance(1, 2));
  const bool all = prng_.chance(1, 8);
  const NodeId chosen = choose_node();
  for (const NodeId node : world_.nodes()) {
    if (!all && node != chosen) continue;
    act(power ? FaultKind::crash : FaultKind::kill, node);
    after_(milliseconds(prng_.between(1, 1500)), [this, node] { act(FaultKind::start, node); });
  }
}

// A minority of the voters may lose their disks at a time: everything decided must stay on the
// others.
bool RandomFaults::may_lose(NodeId chosen) const {
  const auto& newest = world_.history().newest_epoch().membership;
  const auto others = std::count_if(newest.voters().begin(), newest.voters().end(),
                                    [&](const paxos::Member& voter) {
                                      return voter.node != chosen && is_healthy(voter.node) &&
                                             world_.status(voter.node).epoch == newest.epoch();
                                    });
  const std::size_t voters = newest.voters().size();
  return static_cast<std::size_t>(others) >= voters - (voters - 1) / 2 &&
         std::all_of(wanted_.begin(), wanted_.end(), [&](const auto& wanted) {
           return wanted.first != newest.epoch() || tolerates(wanted.second, chosen);
         });
}

bool RandomFaults::tolerates(const std::vector<NodeId>& voters, NodeId lost) const {
  const auto& newest = world_.history().newest_epoch().membership;
  const auto sound = std::count_if(voters.begin(), voters.end(), [&](NodeId node) {
    if (node == lost || !world_.running(node) || world_.disk(node).is_damaged()) return false;
    if (newest.contains(node)) return is_healthy(node);
    // The leader may take it for the incarnation that it was before a start.
    const auto started = world_.restarted_at(node);
    return !started || world_.now() > *started + std::chrono::seconds(2);
  });
  return static_cast<std::size_t>(sound) >= voters.size() - (voters.size() - 1) / 2;
}

bool RandomFaults::allows(const Fault& fault) {
  switch (fault.kind) {
    case FaultKind::lose_disk:
    case FaultKind::damage:
      return may_lose(fault.node);
    case FaultKind::flip_bit:
      return world_.disk(fault.node).has_flipped_bits() || may_lose(fault.node);
    case FaultKind::set_voters:
      wanted_.emplace_back(world_.history().newest_epoch().membership.epoch(), voters_of(fault));
      return tolerates(voters_of(fault), kNobody);
    default:
      return true;
  }
}

void RandomFaults::lose_disk(NodeId chosen) {
  if (!may_lose(chosen)) return;
  act(prng_.chance(1, 2) ? FaultKind::damage : FaultKind::lose_disk, chosen);
}

void RandomFaults::lose_disk_for_a_while() {
  const NodeId chosen = choose_node();
  lose_disk(chosen);
  after_(milliseconds(prng_.between(1, 500)), [this, chosen] { act(FaultKind::start, chosen); });
}

// Flips bits, fails operations or fills the disk. False if it does nothing.
bool RandomFaults::disturb_disk(NodeId node) {
  const FaultProfile& faults = profile_.faults;
  const bool refuse = faults.disk_errors || faults.full_disks;
  if (!refuse && !faults.bit_flips) return false;
  if (refuse) restart_some();
  if (!prng_.chance(1, 3)) return false;
  switch (prng_.below(3)) {
    case 0:
      if (faults.bit_flips) flip_bits();
      break;
    case 1:
      if (faults.disk_errors) {
        if (prng_.chance(1, 3)) {
          act_for(FaultKind::fail_reads, node, milliseconds(prng_.between(10, 1500)));
        } else {
          act(prng_.chance(2, 3) ? FaultKind::fail_sync : FaultKind::fail_write, node);
        }
      }
      break;
    default:
      if (faults.full_disks) fill_disk(node);
      break;
  }
  return true;
}

// Half of the nodes restart soon and find the flipped bits. The others find them later.
void RandomFaults::flip_bits() {
  const NodeId chosen = choose_node();
  if (!may_lose(chosen)) return;
  for (std::uint64_t count = prng_.between(1, 3); count > 0; --count) {
    act(FaultKind::flip_bit, chosen);
  }
  if (prng_.chance(1, 2)) return;
  act(prng_.chance(1, 2) ? FaultKind::crash : FaultKind::kill, chosen);
  after_(milliseconds(prng_.between(1, 500)), [this, chosen] { act(FaultKind::start, chosen); });
}

// Some nodes start again before they have found the damage.
void RandomFaults::rot_files() {
  const NodeId chosen = choose_node();
  const bool hits_all = prng_.chance(1, 2);
  const bool restarts = prng_.chance(1, 4);
  for (const NodeId node : world_.nodes()) {
    if (!hits_all && node != chosen) continue;
    if (restarts) act(FaultKind::kill, node);
    act(FaultKind::rot, node);
    if (restarts) act(FaultKind::start, node);
  }
}

void RandomFaults::fill_disk(NodeId node) {
  Fault fault;
  fault.kind = FaultKind::full_disk;
  fault.node = node;
  fault.duration = milliseconds(prng_.between(10, 1500));
  fault.amount = static_cast<std::int64_t>(prng_.below(prng_.chance(1, 2) ? 1000 : 50'000));
  act_(fault);
}

// Restarts nodes that a failing disk ended.
void RandomFaults::restart_some() {
  for (const NodeId node : world_.nodes()) {
    if (!world_.running(node) && prng_.chance(1, 3)) act(FaultKind::start, node);
  }
}

}  // namespace paxledger::sim
