// Sequences of faults that lead to states which single random faults hardly ever reach.
#include <algorithm>
#include <utility>

#include "disk/upkeep/status.hpp"
#include "sim/faults/random_faults.hpp"

namespace paxledger::sim {

using std::chrono::milliseconds;

namespace {

constexpr Duration kLook = milliseconds(1);

std::vector<Link> from_one(NodeId from, const std::vector<NodeId>& to) {
  std::vector<Link> links;
  links.reserve(to.size());
  for (const NodeId node : to) links.push_back({from, node});
  return links;
}

std::vector<Link> around(NodeId hub, const std::vector<NodeId>& others) {
  std::vector<Link> links;
  for (const NodeId node : others) links.insert(links.end(), {{hub, node}, {node, hub}});
  return links;
}

std::vector<Link> between(const std::vector<NodeId>& nodes) {
  std::vector<Link> links;
  for (const NodeId a : nodes) {
    for (const NodeId b : nodes) {
      if (a != b) links.push_back({a, b});
    }
  }
  return links;
}

}  // namespace

std::vector<NodeId> RandomFaults::all_but(const std::vector<NodeId>& excluded) const {
  std::vector<NodeId> rest;
  for (const NodeId node : world_.nodes()) {
    if (std::find(excluded.begin(), excluded.end(), node) == excluded.end()) rest.push_back(node);
  }
  return rest;
}

// A leader is paused until another one is elected, and some links to it are cut. Nodes that still
// hear it must not make it believe that it leads.
void RandomFaults::pause_leader() {
  const NodeId leads = leader();
  if (leads == kNobody) return;
  const auto timeouts = static_cast<std::int64_t>(prng_.between(2, 4));
  act_for(FaultKind::pause, leads, timeouts * profile_.options.timing.election_timeout);
  std::vector<NodeId> cut_off;
  for (const NodeId other : world_.nodes()) {
    if (other != leads && !prng_.chance(1, 2)) cut_off.push_back(other);
  }
  cut(around(leads, cut_off), "");
}

// A bare majority decides. Some of it lose their disks and return, and the rest of it goes down.
// The nodes that returned must not help the others, which know nothing, to decide something else.
void RandomFaults::lose_disks_after_decision() {
  const auto& nodes = world_.nodes();
  std::vector<NodeId> majority{choose_node()};
  if (!is_healthy(majority.front()) || nodes.size() < 3) return;
  std::vector<NodeId> ignorant;
  for (const NodeId node : nodes) {
    if (node == majority.front()) continue;
    (majority.size() < nodes.size() / 2 + 1 ? majority : ignorant).push_back(node);
  }
  std::vector<Link> links;
  for (const NodeId a : majority) {
    for (const NodeId b : ignorant) {
      links.push_back({a, b});
      if (prng_.chance(1, 2)) links.push_back({b, a});
    }
  }
  cut(std::move(links), partition_text(majority, ignorant));
  const std::size_t lost_max = (nodes.size() - 1) / 2;
  const auto lost = static_cast<std::ptrdiff_t>(prng_.between(1, lost_max));
  const std::vector<NodeId> forgetful(majority.end() - lost, majority.end());
  majority.resize(majority.size() - forgetful.size());
  const Duration soon = milliseconds(prng_.between(10, 150));
  const Duration back = soon + milliseconds(prng_.between(1, 20));
  const Duration down = soon + milliseconds(prng_.between(0, 100));
  const Duration again = back + milliseconds(prng_.between(150, 1200));
  after_(soon, [this, forgetful] {
    for (const NodeId node : forgetful) lose_disk(node);
    act(FaultKind::mend, kNobody);
  });
  after_(back, [this, forgetful] {
    for (const NodeId node : forgetful) act(FaultKind::start, node);
  });
  for (const NodeId node : majority) {
    after_(down, [this, node] { act(FaultKind::crash, node); });
    after_(again, [this, node] { act(FaultKind::start, node); });
  }
}

// A leader's Accepts reach only one node. That node votes, loses its disk, and becomes a
// voter again with the help of nodes that know nothing of the vote. Then the leader reaches just
// enough of those nodes for a majority together with the lost vote. That vote must not count.
void RandomFaults::forget_a_vote() {
  const auto& nodes = world_.nodes();
  const NodeId leads = leader();
  if (leads == kNobody || nodes.size() < 4) return;
  std::vector<NodeId> rest;
  for (const NodeId node : nodes) {
    if (node != leads) rest.push_back(node);
  }
  std::swap(rest.back(), rest[prng_.below(rest.size())]);
  const NodeId forgetful = rest.back();
  rest.pop_back();
  if (!is_healthy(forgetful) || !may_lose(forgetful)) return;
  std::swap(rest.front(), rest[prng_.below(rest.size())]);
  const std::vector<NodeId> late(
      rest.begin(), rest.begin() + static_cast<std::ptrdiff_t>((nodes.size() / 2 + 1) - 2));
  cut(from_one(leads, rest), "node " + std::to_string(leads.value()) + " reaches only node " +
                                 std::to_string(forgetful.value()));
  const bool restarts = prng_.chance(1, 2);
  const Duration soon = milliseconds(prng_.between(2, 25));
  after_(soon, [this, leads, forgetful, late, restarts] {
    if (!may_lose(forgetful)) return;
    cut({{leads, forgetful}, {forgetful, leads}}, "");
    act(FaultKind::lose_disk, forgetful);
    after_(kLook, [this, leads, forgetful, late, restarts] {
      act(FaultKind::start, forgetful);
      when([this, forgetful] { return votes(forgetful); },
           [this, leads, late, restarts] {
             for (const NodeId node : late) {
               if (restarts) restart(node);
             }
             act_({.kind = FaultKind::mend, .links = from_one(leads, late)});
           });
    });
  });
}

// An election that lasts longer than a disk. A candidate learns from one node what that node
// accepted, and both are cut off from the others. The node loses its disk, votes again on the other
// side, and decides something with another leader, which then goes down. When the candidate reaches
// the node again, it must not rely on the old report. Meanwhile its clock is slow, so that it does
// not give up.
void RandomFaults::interrupt_an_election() {
  const NodeId runs = leader();
  if (runs == kNobody || world_.nodes().size() < 5) return;
  const std::vector<NodeId> others = all_but({runs});
  const NodeId forgetful = others[prng_.below(others.size())];
  cut(from_one(runs, all_but({runs, forgetful})), "node " + std::to_string(runs.value()) +
                                                      " reaches only node " +
                                                      std::to_string(forgetful.value()));
  const std::size_t some = prng_.between(1, 5);
  when([=, this] { return accepted(forgetful) >= some; },
       [=, this] {
         restart(runs);
         act(FaultKind::mend, kNobody);
         cut(between(others), "star around " + std::to_string(runs.value()));
         when([=, this] { return has_role(runs, engine::Role::candidate); },
              [=, this] { forget_a_report(runs, forgetful); });
       });
}

void RandomFaults::forget_a_report(NodeId runs, NodeId forgetful) {
  const std::vector<NodeId> rest = all_but({runs, forgetful});
  set_clock_rate(runs, -World::kClockRatePpmMax);
  cut(around(runs, rest), "");
  disturb(around(runs, {forgetful}), {.delay = milliseconds(prng_.between(1, 5))});
  after_(milliseconds(prng_.between(1, 30)), [=, this] {
    if (!may_lose(forgetful)) return;
    disturb(around(runs, {forgetful}), {});
    act(FaultKind::mend, kNobody);
    cut(around(runs, all_but({runs})), "");
    cut(between(rest), "");
    act(FaultKind::lose_disk, forgetful);
    act(FaultKind::start, forgetful);
    when([=, this] { return votes(forgetful); },
         [=, this] {
           act(FaultKind::mend, kNobody);
           cut(around(runs, all_but({runs})), "");
           when([this] { return leader() != kNobody; },
                [=, this] { decide_and_go_down(leader(), forgetful, runs); });
         });
  });
}

// One node misses the decision. It is the other node that `runs` reaches afterwards.
void RandomFaults::decide_and_go_down(NodeId leads, NodeId forgetful, NodeId runs) {
  if (leads == forgetful) return;
  const std::vector<NodeId> rest = all_but({runs, forgetful, leads});
  const NodeId late = rest[prng_.below(rest.size())];
  cut(around(leads, {late}), "");
  when(
      [=, this] {
        return accepted(forgetful) > 0 && world_.running(leads) &&
               world_.status(leads).head.height > world_.status(forgetful).head.height;
      },
      [=, this] {
        act(FaultKind::kill, leads);
        after_(milliseconds(prng_.between(50, 500)), [=, this] { act(FaultKind::start, leads); });
        act(FaultKind::mend, kNobody);
        cut(around(runs, all_but({runs, forgetful, late})), "");
        set_clock_rate(runs, 0);
      });
}

// An operator replaces one disk after the other, each as soon as all nodes report all copies.
void RandomFaults::replace_disks_from(std::size_t index) {
  constexpr int kLooks = 1500;
  if (index == world_.nodes().size()) return;
  const NodeId next = world_.nodes()[index];
  const auto is_content = [this](NodeId node) {
    if (!world_.running(node)) return false;
    const upkeep::Status& status = world_.upkeep_status(node);
    return status.copies == world_.nodes().size() &&
           status.messages.state == upkeep::KeptMessages::State::complete;
  };
  when([=, this] { return std::ranges::all_of(world_.nodes(), is_content) && may_lose(next); },
       [=, this] {
         act(FaultKind::lose_disk, next);
         act(FaultKind::start, next);
         replace_disks_from(index + 1);
       },
       kLooks);
}

// How many undecided values the node has accepted.
std::size_t RandomFaults::accepted(NodeId node) const {
  return world_.running(node) ? world_.replica(node).durable().accepted.size() : 0;
}

bool RandomFaults::votes(NodeId node) const {
  return world_.running(node) && !world_.status(node).non_voting;
}

// Does `what` as soon as the condition holds. Gives up after `looks` milliseconds.
void RandomFaults::when(std::function<bool()> condition, std::function<void()> what, int looks) {
  if (looks == 0) return;
  if (condition()) {
    what();
    return;
  }
  after_(kLook, [this, condition = std::move(condition), what = std::move(what), looks] {
    when(condition, what, looks - 1);
  });
}

void RandomFaults::restart(NodeId node) {
  act(FaultKind::kill, node);
  act(FaultKind::start, node);
}

// A node that was away for long hears the others, but they do not hear it.
void RandomFaults::restart_unheard() {
  const NodeId mute = choose_node();
  std::vector<NodeId> others;
  for (const NodeId node : world_.nodes()) {
    if (node != mute) others.push_back(node);
  }
  act(FaultKind::kill, mute);
  after_(milliseconds(prng_.between(200, 1500)), [this, mute, others] {
    cut(from_one(mute, others), "nobody hears node " + std::to_string(mute.value()));
    act(FaultKind::start, mute);
  });
}

}  // namespace paxledger::sim
