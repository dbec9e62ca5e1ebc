#include "sim/phases/scripted_cluster.hpp"

namespace paxledger::sim {
namespace {

Plan plan_after(const Plan& old, const Limits& limits) {
  Plan plan;
  plan.seed = ~old.seed;
  plan.profile = Profile::usual();
  plan.profile.options.nodes = old.profile.options.nodes;
  plan.profile.options.limits = limits;
  plan.profile.work.clients = 0;
  return plan;
}

}  // namespace

Simulation::ScriptedCluster::ScriptedCluster(const Simulation& old, std::string rule,
                                             const Limits& limits)
    : run_(plan_after(old.plan_, limits)), rule_(std::move(rule)) {
  run_.on_answer_ = [this](const Answered& answered) {
    if (answered.request.key != asked_) return true;
    const auto* const result = std::get_if<kv::CommandResult>(&answered.reply.what);
    result_ = result == nullptr ? kv::CommandResult() : *result;
    return true;
  };
}

void Simulation::ScriptedCluster::violated(const std::string& text) {
  run_.fail(RunVerdict::correctness, rule_ + ": " + text);
}

void Simulation::ScriptedCluster::report_to(Simulation& old) const {
  if (failed()) old.fail(run_.result_.verdict, run_.failure());
}

kv::CommandResult Simulation::ScriptedCluster::expect(std::optional<ErrorCode> code,
                                                      const std::string& what, const Ask& ask) {
  result_ = {ErrorCode::timeout};
  const auto is_open = [this] {
    return !result_ || is_refusal(result_->code) || result_->code == ErrorCode::timeout;
  };
  const Duration end = run_.now() + 10 * kTimeout;
  while (is_open() && run_.step(end)) {
    if (!result_ || !is_open()) continue;
    result_.reset();
    asked_ = world().next_request();
    ask(world().nodes()[prng().below(world().nodes().size())]);
  }
  if (is_open()) {
    run_.fail(RunVerdict::liveness, "progress: the new cluster does not answer " + what);
  } else if (code && result_->code != code) {
    violated("answers " + what + " with " + std::string(to_string(result_->code)));
  }
  return result_.value_or(kv::CommandResult());
}

kv::CommandResult Simulation::ScriptedCluster::expect(std::optional<ErrorCode> code,
                                                      const std::string& what,
                                                      const kv::Command& command) {
  return expect(code, what, [&](NodeId node) { world().propose(node, command, kTimeout); });
}

void Simulation::ScriptedCluster::open_session() {
  const kv::Command opening{kv::OpenSession{kv::kSessionMillisecondsMax},
                            SessionId(prng().next() | 1)};
  session_ = kv::decode_session_id(expect(ErrorCode::ok, "a new client", opening).value.view());
  sequence_ = {};
}

kv::Command Simulation::ScriptedCluster::in_session(const kv::Operation& operation) {
  const Sequence last = std::exchange(sequence_, sequence_.next());
  return {operation, session_, sequence_, last};
}

void Simulation::ScriptedCluster::crash_all() {
  for (const NodeId node : world().nodes()) world().crash(node, &prng());
  for (const NodeId node : world().nodes()) run_.start_node(node);
}

}  // namespace paxledger::sim
