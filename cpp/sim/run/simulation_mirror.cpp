// A last phase of some runs: a new cluster mirrors the history of the old one through crashes, as
// it would that of an etcd, and is promoted. Its keys must be those of the old one at each step.
#include "sim/run/mirror_script.hpp"
#include "sim/run/scripted_cluster.hpp"

namespace paxledger::sim {

void Simulation::await_mirror() {
  constexpr int kStepsMax = 12;
  ScriptedCluster cluster(*this, "mirror");
  cluster.open_session();
  const auto send = [&](const kv::Operation& operation, ErrorCode code) {
    if (cluster.failed()) return;
    mirror_commands_.insert(kv::traits_of(operation).kind);
    cluster.expect(code, std::string(kv::name_of(operation)), cluster.in_session(operation));
    if (cluster.prng().chance(1, 40)) cluster.crash_all();
  };
  const SharedBytes all_keys(kv::TransactionWriter().then({.keys = {"", ""}}).encode());
  const auto read = [&](Revision revision, ErrorCode code) {
    cluster.expect(code, "a read of revision " + std::to_string(revision.value()),
                   [&](NodeId node) {
                     cluster.world().view(node, {all_keys, revision}, ScriptedCluster::kTimeout);
                   });
  };

  MirrorScript script(world_->history().model(), cluster.prng(), send);
  for (int step = 0; step < kStepsMax && script.advance() && !cluster.failed(); ++step) {
    if (cluster.world().history().model().state() != script.expected()) {
      cluster.violated("its keys are not those of etcd");
    }
    read(script.revision(), ErrorCode::ok);
    if (script.missed()) read(*script.missed(), ErrorCode::pruned);
  }
  if (script.revision() > Revision(0)) script.promote();
  cluster.report_to(*this);
}

}  // namespace paxledger::sim
