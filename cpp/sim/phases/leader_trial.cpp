#include "sim/phases/leader_trial.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "sim/phases/lasting_faults.hpp"
#include "sim/run/timed_requests.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kFirstElectionTime = milliseconds(1500);
constexpr Duration kBriefLossBound = milliseconds(500);
constexpr Duration kHandOverBound = milliseconds(100);
constexpr Duration kPreferenceTime = seconds(6);  // The lead has returned by then.

}  // namespace

Simulation::LeaderTrial::LeaderTrial(const Simulation& old)
    : prng_(Seed{~old.plan_.seed}),
      kind_(static_cast<Kind>(prng_.below(static_cast<std::uint64_t>(Kind::preference) + 1))),
      run_(draw_plan(old.plan_)) {}

Plan Simulation::LeaderTrial::draw_plan(const Plan& old) {
  Plan plan;
  plan.seed = prng_.next();
  plan.profile = Profile::usual();
  Options& options = plan.profile.options;
  options.nodes = std::clamp<std::uint32_t>(old.profile.options.nodes, 3, 5);
  if (kind_ == Kind::preference) {
    options.preferred = {prng_.between(1, options.nodes)};
    if (prng_.chance(1, 3)) options.preferred.push_back(options.preferred[0] % options.nodes + 1);
  }
  plan.profile.network.in_order = true;
  plan.profile.work.clients = 0;
  plan.profile.work.timed = true;
  return plan;
}

void Simulation::LeaderTrial::run() {
  run_.pass(kFirstElectionTime);
  elections_ = run_.timed_->elections();
  switch (kind_) {
    case Kind::brief_losses:
      return lose_briefly();
    case Kind::lasting_faults:
      return LastingFaults(run_).run(seconds(8));
    case Kind::no_way_out:
      return lose_all_large_messages();
    case Kind::chosen:
      return move_the_lead();
    case Kind::preference:
      return prefer();
  }
}

void Simulation::LeaderTrial::report_to(Simulation& old) const {
  static constexpr const char* kNames[] = {"brief losses", "lasting faults", "no way out",
                                           "chosen leader", "preference"};
  if (!run_.failed()) return;
  old.fail(run_.result_.verdict, run_.failure() + " (in a new cluster, in the trial \"" +
                                     kNames[static_cast<std::size_t>(kind_)] +
                                     "\", with the seed " + std::to_string(run_.plan_.seed) + ")");
}

NodeId Simulation::LeaderTrial::draw_node() {
  return run_.world().nodes()[prng_.below(run_.world().nodes().size())];
}

std::vector<Link> Simulation::LeaderTrial::all_links() const {
  std::vector<Link> links;
  for (const NodeId from : run_.world().nodes()) {
    for (const NodeId to : run_.world().nodes()) {
      if (from != to) links.push_back({from, to});
    }
  }
  return links;
}

void Simulation::LeaderTrial::expect_elections(std::uint64_t count, const std::string& when) {
  const std::uint64_t held = run_.timed_->elections() - elections_;
  elections_ += held;
  if (held <= count) return;
  run_.fail(RunVerdict::liveness, "storm: too many elections, " + std::to_string(held) + " " +
                                      when + ", where " + std::to_string(count) + " may be");
}

// --- faults of links ------------------------------------------------------------------------

void Simulation::LeaderTrial::lose_briefly() {
  const std::vector<NodeId>& nodes = run_.world().nodes();
  std::size_t spare = prng_.chance(1, 2) ? (nodes.size() - 1) / 2 : 0;
  for (const NodeId node : nodes) {
    if (spare == 0 || node == run_.leader()) continue;
    run_.apply({.kind = FaultKind::crash, .node = node});
    spare -= 1;
  }
  const Duration interval = run_.plan_.profile.options.timing.heartbeat_interval;
  run_.timed_->demand(kBriefLossBound);
  run_.timed_->send_every(interval);
  for (int round = 0; round < 4; ++round) {
    const NodeId node = prng_.chance(1, 2) ? run_.leader() : draw_node();
    const std::uint64_t which = prng_.below(3);  // from the node, to the node, or all links
    std::vector<Link> links = all_links();
    std::erase_if(links, [&](const Link& link) {
      return (which == 0 && link.from != node) || (which == 1 && link.to != node);
    });
    run_.apply({.kind = FaultKind::cut, .links = std::move(links)});
    run_.pass(interval);
    run_.apply({.kind = FaultKind::mend});
    run_.pass(kBriefLossBound + 2 * interval);
  }
  expect_elections(0, "after brief losses");
}

void Simulation::LeaderTrial::lose_all_large_messages() {
  const LinkEffect effect{
      .drop_large_permille = 1000, .above_bytes = 1400, .stalls = prng_.chance(1, 2)};
  run_.apply({.kind = FaultKind::disturb, .links = all_links(), .effect = effect});
  const std::size_t place =
      run_.request(draw_node(), Operation::Kind::put, "large", std::string(4000, 'x'), seconds(60));
  run_.pass(seconds(10));
  expect_elections(2, "in 10 s in which no leader could help");
  run_.apply({.kind = FaultKind::heal});
  run_.pass(seconds(3));
  if (run_.clients_.history()[place].is_done()) return;
  run_.fail(RunVerdict::liveness,
            "availability: a request is not served in time, a large write is not done 3 s after "
            "its fault");
}

// --- the choice of the leader ---------------------------------------------------------------

void Simulation::LeaderTrial::move_the_lead() {
  run_.timed_->demand(kHandOverBound);
  run_.timed_->send_every(Duration::zero());
  for (int round = 0; round < 3 && !run_.failed(); ++round) {
    const NodeId wanted = draw_node();
    run_.pass(milliseconds(prng_.between(1, 100)));
    run_.apply({.kind = FaultKind::lead, .node = wanted});
    run_.pass(milliseconds(500));
    const auto& reply = run_.lead_reply();
    if (run_.leader() != wanted || !reply || reply->code != ErrorCode::ok) {
      run_.fail(RunVerdict::liveness, "lead: a healthy node does not get the lead, node " +
                                          name(wanted) + (reply ? ": " + reply->message : ""));
    }
    expect_elections(1, "for one move of the lead");
  }
}

void Simulation::LeaderTrial::prefer() {
  const std::vector<std::uint64_t>& preferred = run_.plan_.profile.options.preferred;
  run_.timed_->send_every(milliseconds(500));
  run_.pass(kPreferenceTime);
  const NodeId leader = run_.leader();
  if (std::ranges::count(preferred, leader.value()) == 0) {
    return run_.fail(RunVerdict::liveness,
                     "lead: no preferred node leads, although all nodes are healthy");
  }
  expect_elections(1, "until a preferred node leads");
  if (preferred.size() > 1) {
    run_.pass(kPreferenceTime);
    return expect_elections(0, "while a preferred node leads");
  }
  return prng_.chance(1, 2) ? restart_often(leader) : fail_when_leading(leader);
}

// The node is never healthy for long, so it must not get the lead back.
void Simulation::LeaderTrial::restart_often(NodeId preferred) {
  for (int round = 0; round < 4; ++round) {
    run_.apply({.kind = FaultKind::kill, .node = preferred});
    run_.pass(milliseconds(prng_.between(500, 1000)));
    run_.apply({.kind = FaultKind::start, .node = preferred});
    run_.pass(milliseconds(prng_.between(1000, 3000)));
    if (round == 0) expect_elections(2, "after the loss of the preferred node");
  }
  expect_elections(0, "while the preferred node keeps restarting");
}

// The node looks healthy unless it leads, so it must get the lead back more and more rarely.
void Simulation::LeaderTrial::fail_when_leading(NodeId preferred) {
  constexpr Duration kStep = seconds(1);
  std::uint64_t returns = 0;
  for (Duration left = seconds(25); left > Duration::zero(); left -= kStep) {
    if (run_.leader() == preferred && !run_.paused(preferred)) {
      run_.apply({.kind = FaultKind::pause, .node = preferred, .duration = kStep * 9 / 10});
      returns += 1;
    }
    run_.pass(kStep);
  }
  // Without a back-off, it would lead five times.
  if (returns <= 3) return;
  run_.fail(RunVerdict::liveness, "lead: the lead flaps, a failing preferred node had it " +
                                      std::to_string(returns) + " times in 25 s");
}

}  // namespace paxledger::sim
