#include "sim/phases/upgrade.hpp"

namespace paxledger::sim {
namespace {

constexpr Duration kLargeValueLimit = std::chrono::seconds(20);

}  // namespace

void Simulation::Upgrade::run() {
  const auto& nodes = world_.nodes();
  for (const NodeId node : nodes) {
    if (world_.program(node) == kv::kVersionMax) continue;
    if (!profile_.faults.versions) return;
    run_.install(node, kv::kVersionMax);
  }
  probes_.restart();
  run_.wait_for("10 election timeouts after the last upgrade",
                run_.recovery_limit(world_.history().height().value()), [this](auto* why) {
                  probes_.send_reads();
                  if (world_.versions().newest() < kv::kVersionMax)
                    *why = "the version has not risen";
                  return why->empty() && probes_.serves(why);
                });
  if (!run_.failed() && profile_.faults.versions && prng_.chance(1, 8)) await_large_value();
}

void Simulation::Upgrade::await_large_value() {
  const NodeId asked = draw_node();
  Instant asks_at = world_.now();
  run_.wait_for("long after the version has risen", kLargeValueLimit, [&](auto* why) {
    probes_.send_reads();
    if (world_.now() >= asks_at) {
      asks_at = run_.write_large(asked) ? world_.now() + kWriteTimeout : Instant::never();
    }
    const bool is_written = world_.history().versions().contains(kLargeKey);
    if (!is_written && asks_at != Instant::never()) *why = "a large value is refused";
    return why->empty() && probes_.serves(why);
  });
}

}  // namespace paxledger::sim
