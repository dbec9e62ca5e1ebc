#include "sim/phases/distance.hpp"

#include <algorithm>

#include "sim/world/describe.hpp"

namespace paxledger::sim {
namespace {

constexpr std::uint64_t kRoundTripMsMax = 300;
// A client with the default options gives a node this time to confirm its watches.
constexpr Duration kAnswerLimit = std::chrono::milliseconds(1350);
constexpr Duration kProofLimit = std::chrono::milliseconds(4500);
constexpr Duration kSteadyTime = std::chrono::seconds(1);
constexpr Duration kElectionLimit = std::chrono::seconds(4) + kSteadyTime;

}  // namespace

Simulation::Distance::Distance(const Simulation& old) : run_(plan_after(old.plan_)) {
  run_.on_answer_ = [this](const Answered& answered) { return take_answer(answered); };
}

void Simulation::Distance::run() {
  set_round_trips();
  await_leader("after the start");
  open_session();
  ask_each_node();
  replace_leader();
  if (prng().chance(1, 2)) replace_disk();
}

void Simulation::Distance::report_to(Simulation& old) const {
  if (run_.failed()) old.fail(run_.result_.verdict, run_.failure() + " (" + links_ + ")");
}

Plan Simulation::Distance::plan_after(const Plan& old) {
  Plan plan;
  plan.seed = ~old.seed;
  plan.profile = Profile::usual();
  Options& options = plan.profile.options;
  options.nodes = std::clamp<std::uint32_t>(old.profile.options.nodes, 3, 5);
  // With a small window, few clients decide many windows of slots within one round trip.
  options.limits.window_slots = old.profile.options.limits.window_slots;
  plan.profile.network.in_order = true;  // Else a message may be taken before its time.
  plan.profile.work.think_us_max = 60'000;
  return plan;
}

void Simulation::Distance::set_round_trips() {
  far_ = prng().chance(1, 2) ? draw_node() : kNobody;
  const bool are_equal = prng().chance(2, 3);
  const std::uint64_t longest =
      prng().chance(1, 2) ? kRoundTripMsMax : prng().between(50, kRoundTripMsMax);
  for (const NodeId from : world().nodes()) {
    for (const NodeId to : world().nodes()) {
      if (from >= to || (far_ != kNobody && from != far_ && to != far_)) continue;
      const std::uint64_t round_trip_ms = are_equal ? longest : prng().between(1, longest);
      const LinkEffect effect{.delay = std::chrono::microseconds(500 * round_trip_ms)};
      run_.network_.disturb({from, to}, effect);
      run_.network_.disturb({to, from}, effect);
    }
  }
  links_ = "round trips of up to " + std::to_string(longest) + " ms " +
           (far_ == kNobody ? "between all nodes" : "to node " + name(far_));
}

void Simulation::Distance::await_leader(const std::string& when, NodeId absent) {
  if (run_.failed()) return;
  Instant since = world().now();
  run_.wait_for("ten election timeouts " + when, kElectionLimit, [&](std::string* why) {
    for (const NodeId node : world().nodes()) {
      if (node == absent) continue;
      const engine::Status status = world().status(node);
      const bool follows = status.leader != kNobody && status.leader != absent;
      if (status.promised > ballot_ || status.non_voting || status.repairing || !follows) {
        ballot_ = std::max(ballot_, status.promised);
        since = world().now();
      }
    }
    if (world().now() - since < kSteadyTime) *why = "the distant nodes have no steady leader";
    return why->empty();
  });
}

void Simulation::Distance::replace_leader() {
  if (run_.failed()) return;
  const NodeId leader = ballot_.node;
  const bool is_killed = prng().chance(1, 2);
  run_.apply({.kind = is_killed ? FaultKind::kill : FaultKind::pause, .node = leader});
  await_leader("after the loss of the leader", leader);
  run_.apply({.kind = is_killed ? FaultKind::start : FaultKind::resume, .node = leader});
  await_leader("after the return of the old leader");
  ask_each_node();
}

void Simulation::Distance::replace_disk() {
  if (run_.failed()) return;
  const NodeId node = far_ == kNobody ? draw_node() : far_;
  run_.apply({.kind = FaultKind::lose_disk, .node = node});
  await_leader("after the loss of a disk", node);
  run_.apply({.kind = FaultKind::start, .node = node});
  await_leader("after the start of a node with a new disk");
  ask_each_node();
}

void Simulation::Distance::open_session() {
  const kv::Command opening{kv::OpenSession{kv::kSessionMillisecondsMax},
                            SessionId(prng().next() | 1)};
  ask("a new client", {ballot_.node},
      [&](NodeId node) { world().propose(node, opening, kAnswerLimit); });
  session_ = kv::decode_session_id(last_value_.view());
}

void Simulation::Distance::ask_each_node() {
  const std::vector<NodeId>& nodes = world().nodes();
  const Sequence acknowledged = sequence_;
  ask("a write", nodes, [&](NodeId node) {
    sequence_ = sequence_.next();
    const std::string value = name(node);
    world().propose(node, kv::Command{kv::Put{"far", value}, session_, sequence_, acknowledged},
                    kAnswerLimit);
  });
  ask("a read", nodes,
      [&](NodeId node) { world().read(node, "far", kv::Consistency::linearizable, kAnswerLimit); });
  ask("a watch", nodes, [&](NodeId node) {
    world().poll(node, {.query = {kv::KeyRange::of_key("far")}}, Duration::zero(), kAnswerLimit);
  });
  ask("a proof", nodes, [&](NodeId node) {
    world().prove(node, {.range = kv::KeyRange::of_key("far"), .bytes_max = 1000}, kProofLimit);
  });
  if (!run_.failed() && world().status(ballot_.node).promised != ballot_) {
    violated("node " + name(ballot_.node) + " lost the lead without a fault");
  }
}

void Simulation::Distance::ask(const std::string& what, const std::vector<NodeId>& nodes,
                               const std::function<void(NodeId)>& send) {
  if (run_.failed()) return;
  what_ = what;
  for (const NodeId node : nodes) {
    open_[world().next_request()] = node;
    send(node);
  }
  run_.wait_for("long after " + what, 2 * kProofLimit, [this](std::string* why) {
    if (!open_.empty()) *why = "node " + name(open_.begin()->second) + " has not answered";
    return why->empty();
  });
}

bool Simulation::Distance::take_answer(const Answered& answered) {
  const auto request = open_.extract(answered.request.key);
  if (request.empty()) return false;
  const auto* const result = std::get_if<kv::CommandResult>(&answered.reply.what);
  if (result == nullptr) return true;
  last_value_ = result->value;
  if (result->code != ErrorCode::ok) {
    violated("node " + name(request.mapped()) + " answers " + what_ + " with " +
             std::string(to_string(result->code)));
  }
  return true;
}

}  // namespace paxledger::sim
