#include "sim/phases/upgrade.hpp"

namespace paxledger::sim {

void Simulation::Upgrade::run() {
  upgrade_to(profile_.faults.versions ? kNextVersion : world_.newest_program());
}

void Simulation::Upgrade::upgrade_to(Version wanted) {
  for (const NodeId node : world_.nodes()) {
    if (world_.program(node) < wanted) run_.install(node, wanted);
  }
  probes_.restart();
  run_.wait_for("10 election timeouts after the last upgrade",
                run_.recovery_limit(world_.history().height().value()), [this, wanted](auto* why) {
                  probes_.send_reads();
                  if (world_.versions().newest() < wanted) *why = "the version has not risen";
                  return why->empty() && probes_.serves(why);
                });
}

}  // namespace paxledger::sim
