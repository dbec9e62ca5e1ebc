#include "sim/phases/mirroring.hpp"

#include "sim/phases/mirror_script.hpp"

namespace paxledger::sim {

void Simulation::Mirroring::run() {
  constexpr int kStepsMax = 12;
  open_session();
  MirrorScript script(
      old_.world_->history().model(), prng(),
      [this](const kv::Operation& operation, ErrorCode code) { send(operation, code); });
  for (int step = 0; step < kStepsMax && script.advance() && !failed(); ++step) {
    if (world().history().model().state() != script.expected()) {
      violated("its keys are not those of etcd");
    }
    read(script.revision(), ErrorCode::ok);
    if (script.missed()) read(*script.missed(), ErrorCode::pruned);
  }
  if (script.revision() > Revision(0)) script.promote();
  report_to(old_);
}

void Simulation::Mirroring::send(const kv::Operation& operation, ErrorCode code) {
  if (failed()) return;
  commands_.insert(kv::traits_of(operation).kind);
  expect(code, std::string(kv::name_of(operation)), in_session(operation));
  if (prng().chance(1, 40)) crash_all();
}

void Simulation::Mirroring::read(Revision revision, ErrorCode code) {
  const SharedBytes all_keys(kv::TransactionWriter().then({.keys = {"", ""}}).encode());
  expect(code, "a read of revision " + std::to_string(revision.value()), [&](NodeId node) {
    world().view(node, {all_keys, revision}, kTimeout);
  });
}

}  // namespace paxledger::sim
