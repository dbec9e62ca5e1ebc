#include "sim/run/operator.hpp"

#include "sim/checks/erasure.hpp"

namespace paxledger::sim {

Duration Operator::wake(World& world) {
  constexpr std::uint64_t kKeys = 4;
  if (prng_.chance(work_.audits_permille, 1000)) audit(world);
  if (prng_.chance(work_.prunes_permille, 1000)) {
    // It does not wait for the pin to rise, so a prune often meets it.
    const Height first(prng_.between(1, world.history().height().value() + 2));
    if (world.history().messages().pin())
      world.ask_to_free(world.nodes()[prng_.below(world.nodes().size())], first);
    prune(world, first);
  } else {
    const std::string key = std::string(kSecretsPrefix) + std::to_string(prng_.below(kKeys));
    const std::string value = secret_value(++secrets_);
    send(world, kv::Put{key, value});
  }
  return std::chrono::milliseconds(prng_.between(1, 100));
}

void Operator::prune(World& world, Height first) {
  send(world, kv::Prune{first});
}

void Operator::audit(World& world) {
  const NodeId node = world.nodes()[prng_.below(world.nodes().size())];
  if (prng_.chance(1, 2)) return world.verify(node);
  // Among faults a node may refuse, but it must not give a wrong answer.
  const Height first(prng_.between(1, world.history().height().value() + 1));
  (void)world.read_history(node, first, true);
}

void Operator::send(World& world, const kv::Operation& operation) {
  const NodeId node = world.nodes()[prng_.below(world.nodes().size())];
  if (!world.running(node) || world.is_open(request_)) return;
  kv::Command command{kv::OpenSession{kv::kSessionMillisecondsMax}, SessionId(prng_.next() | 1)};
  if (session_ != SessionId(0)) {
    command = {operation, session_, sequence_.next()};
    command.acknowledged = std::exchange(sequence_, sequence_.next());
  }
  request_ = world.next_request();
  (void)world.propose(node, command, 3 * world.upkeep_tick());
}

bool Operator::answered(const Answered& answered) {
  if (answered.request.key != request_) return false;
  const auto& result = std::get<kv::CommandResult>(answered.reply.what);
  if (result.code == ErrorCode::ok && session_ == SessionId(0)) {
    session_ = kv::decode_session_id(result.value.view());
    sequence_ = {};
  }
  if (result.code == ErrorCode::session_expired) session_ = {};
  return true;
}

}  // namespace paxledger::sim
