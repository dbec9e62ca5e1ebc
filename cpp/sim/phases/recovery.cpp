#include "sim/phases/recovery.hpp"

#include <algorithm>

#include "sim/phases/healing.hpp"
#include "sim/phases/upgrade.hpp"
#include "sim/programs/programs.hpp"
#include "sim/run/timed_requests.hpp"

namespace paxledger::sim {

void Simulation::Recovery::run() {
  await_service();
  // The real client waits with its topics for version 6.
  const bool uses_topics = run_.programs_ && (profile_.programs.jobs || profile_.programs.bus);
  if (!run_.failed() && uses_topics && world_.history().version() < kv::kRunsVersion)
    Upgrade(run_).upgrade_to(kv::kRunsVersion);
  if (!run_.failed()) await_clients();
}

void Simulation::Recovery::await_service() {
  run_.end_random_faults();
  if (run_.timed_) run_.timed_->stop();
  run_.heal();
  // A node starts again if bits of its disk flipped unseen, so that it finds and reports them now.
  for (const NodeId node : world_.nodes()) {
    if (!world_.disk(node).has_flipped_bits()) continue;
    world_.kill(node, nullptr);
    world_.restart(node);
  }
  // By then the leader knows who has lost a disk.
  run_.restores_from_ = world_.now() + profile_.options.timing.election_timeout * 3 / 2;
  run_.clients_.finish();
  run_.clients_held_ = false;
  std::uint64_t missing = 0;
  for (const NodeId node : world_.nodes()) {
    if (!world_.running(node)) continue;
    const Height height = world_.replica(node).applied().height();
    missing = std::max(missing, world_.history().height().value() - height.value());
  }
  const Duration taken = run_.wait_for("10 election timeouts after everything was healed",
                                       run_.recovery_limit(missing), [this](auto* why) {
                                         probes_.send_reads();
                                         return probes_.serves(why);
                                       });
  const Duration election = profile_.options.timing.election_timeout;
  run_.result_.recovery_ms = static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(taken).count());
  run_.result_.recovery_election_timeouts =
      static_cast<double>(taken.count()) / static_cast<double>(election.count());
}

// Clients whose request went down with a node notice it only when it times out.
void Simulation::Recovery::await_clients() {
  const auto have_finished = [this](std::string* why) {
    if (run_.programs_) *why = run_.programs_->finish();
    if (why->empty()) *why = run_.clients_.unfinished();
    return why->empty();
  };
  // A watch waits at history that faults have destroyed, because an operator may put it back.
  // The simulated operator accepts the loss after a while, and that must end the watch.
  const Duration operator_comes = run_.now() + kClientsSettle / 2;
  bool accepts_loss = false;
  run_.wait_for("long after everything was healed", kClientsSettle, [&](auto* why) {
    if (have_finished(why)) return true;
    accepts_loss = run_.programs_ && world_.excuses().has_loss() && run_.now() >= operator_comes;
    return accepts_loss;
  });
  if (run_.failed() || !accepts_loss) return;
  Healing(run_).await_prune(Height(UINT64_MAX));
  if (!run_.failed())
    run_.wait_for("long after the lost history was pruned", kClientsSettle, have_finished);
}

}  // namespace paxledger::sim
