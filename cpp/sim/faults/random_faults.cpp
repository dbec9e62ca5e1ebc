#include "sim/faults/random_faults.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace paxledger::sim {

using std::chrono::milliseconds;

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
  if (faults.rot && prng_.chance(1, 4)) return rot_files();
  if (faults.replacements && prng_.chance(1, 8)) return replace_disks_from(0);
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
  if (faults.large_messages && prng_.chance(1, 6)) return lose_large_messages();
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
  if (prng_.chance(1, 4)) {
    return act(FaultKind::lead, world_.nodes()[prng_.below(world_.nodes().size())]);
  }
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

// Nodes often crash while the cluster converts its topics.
void RandomFaults::upgrade_all() {
  constexpr int kLooks = 1500;
  const bool has_keys = world_.history().version() < kv::kRunsVersion;
  const Version wanted = has_keys && prng_.chance(1, 2) ? kv::kRunsVersion : kNextVersion;
  for (const NodeId each : world_.nodes()) {
    if (world_.program(each) >= wanted) continue;
    after_(milliseconds(prng_.between(1, 300)), [this, each, wanted] { install(each, wanted); });
  }
  if (!has_keys || !(profile_.faults.crashes || profile_.faults.kills)) return;
  const auto converts = [this] { return world_.history().messages().counts().converted > 0; };
  when(
      converts, [this] { crash_some(); }, kLooks);
}

// Nodes go back to an old program at any time, also when that is too late, and with an empty disk.
void RandomFaults::change_programs() {
  const NodeId node = choose_node();
  const Version old(
      static_cast<Version::rep>(prng_.between(kVersionMin.value(), kv::kVersionMax.value())));
  switch (prng_.below(5)) {
    case 0:
      upgrade_all();
      break;
    case 1:
      install(node, kNextVersion);
      break;
    case 2:
      if (profile_.faults.disks && prng_.chance(1, 2)) lose_disk(node);
      install(node, old);
      after_(milliseconds(prng_.between(1, 2000)), [this, node] { install(node, kNextVersion); });
      break;
    case 3:
      // Just when the version is about to rise.
      when([this, node,
            old] { return world_.running(node) && world_.status(node).versions.directory > old; },
           [this, old] { install(choose_node(), old); });
      break;
    default:
      if (prng_.chance(1, 4)) act(FaultKind::write_large, node);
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
         std::all_of(wanted_.begin(), wanted_.end(),
                     [&](const auto& wanted) {
                       return wanted.first != newest.epoch() || tolerates(wanted.second, chosen);
                     }) &&
         !world_.has_last_copy_of_message(chosen);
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
