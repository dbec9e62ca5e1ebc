#include "sim/phases/forgery.hpp"

#include <algorithm>

#include "sim/world/describe.hpp"

namespace paxledger::sim {

void Simulation::Forgery::run() {
  run_.await_rest();
  if (!run_.failed() && prng_.chance(1, 2)) leave_one_behind();
  if (!run_.failed()) await_exposure();
}

// One node is down, or has lost its disk, while the others write. It has to fetch what it lacks
// when there are two histories.
void Simulation::Forgery::leave_one_behind() {
  const auto& nodes = world_.nodes();
  behind_ = draw_node();
  run_.hosts_[behind_].held.clear();
  if (nodes.size() >= 5 && prng_.chance(1, 2)) {
    world_.wipe(behind_);
  } else {
    world_.kill(behind_, nullptr);
  }
  const NodeId asked = behind_ == nodes.front() ? nodes.back() : nodes.front();
  for (std::uint64_t count = prng_.between(1, 8); count > 0; --count) {
    (void)run_.request(asked, Operation::Kind::put, "key0", "late" + std::to_string(count),
                       Probes::kTimeout);
  }
  run_.wait_for("long after a node went down", kClientsSettle, [this](auto* why) {
    for (const NodeId node : world_.nodes()) {
      if (node == behind_) continue;
      const auto status = world_.status(node);
      if (status.pending_requests > 0) *why = "requests are still pending";
      if (status.head.height != world_.history().height()) *why = "node " + name(node) + " lags";
    }
    return why->empty();
  });
  if (run_.failed()) return;
  // Nodes that fetched the newest block vote about it once the others confirmed it.
  const Instant heard = world_.now() + profile_.options.timing.election_timeout;
  run_.wait_for("long after a node went down", kClientsSettle, [this, heard](auto* why) {
    if (world_.now() < heard) *why = "not every node has heard of every head";
    return why->empty();
  });
}

void Simulation::Forgery::await_exposure() {
  const Height height = world_.history().height();
  if (height == Height(0)) return;
  std::uint64_t from = prng_.between(1, height.value());
  // A block without operations would be rewritten as what it is.
  while (from > 0 && world_.history().block(Height(from)).header.op_count == 0) --from;
  if (from == 0) return;
  forged_ = draw_node();
  while (forged_ == behind_) forged_ = draw_node();
  world_.sync_blocks(forged_);
  run_.hosts_[forged_].held.clear();
  world_.kill(forged_, nullptr);
  world_.forge(forged_, Height(from));
  world_.restart(forged_);
  Duration limit = run_.recovery_limit(height.value());
  if (behind_ != kNobody) {
    const Duration away = std::chrono::milliseconds(prng_.chance(1, 2) ? 0 : prng_.below(500));
    run_.after(away, [&world = world_, node = behind_] { world.restart(node); });
    limit += away;
  }
  if (behind_ != kNobody && !is_outvoted(height)) {
    // Nodes cannot tell which history is true. An operator can, and wipes the wrong one.
    run_.after(limit, [&world = world_, node = forged_] {
      if (!world.forged(node)) return;
      world.wipe(node);
      world.restart(node);
    });
    if (prng_.chance(1, 2)) crash_honest_node(limit / 2);
    limit *= 2;
  }
  probes_.restart();
  read_often(run_, forged_);
  run_.wait_for("10 election timeouts after blocks were rewritten", limit, [this](auto* why) {
    if (world_.forged(forged_)) {
      *why = "node " + name(forged_) + " has not found out";
      return false;
    }
    probes_.send_reads();
    return probes_.serves(why);
  });
}

// An honest node loses its newest blocks, and must not take forged ones for them. If the forged
// node has not noticed yet that histories differ, nothing contradicts it.
void Simulation::Forgery::crash_honest_node(Duration within) {
  const auto& nodes = world_.nodes();
  const NodeId honest = *std::find_if(nodes.begin(), nodes.end(), [this](NodeId each) {
    return each != forged_ && each != behind_;
  });
  const Duration delay(prng_.below(static_cast<std::uint64_t>(within.count())));
  run_.after(delay, [&run = run_, forged = forged_, honest] {
    if (!run.world_->status(forged).repairing) return;
    run.hosts_[honest].held.clear();
    run.probes_->forget(honest);
    run.world_->crash(honest, nullptr);
    run.world_->restart(honest);
  });
}

void Simulation::Forgery::read_often(Simulation& run, NodeId forged) {
  using std::chrono::milliseconds;
  World& world = *run.world_;
  if (!world.running(forged) || !world.forged(forged)) return;
  (void)world.read(forged, "key0", kv::Consistency::local, milliseconds(100));
  run.after(milliseconds(1), [&run, forged] { read_often(run, forged); });
}

// Whether a majority of all nodes confirms the true history up to `height`. Nodes that fetched its
// newest blocks may not, while one is away.
bool Simulation::Forgery::is_outvoted(Height height) const {
  const auto others = std::count_if(
      run_.confirmed_.begin(), run_.confirmed_.end(),
      [&](const auto& entry) { return entry.first != forged_ && entry.second >= height; });
  return static_cast<std::size_t>(others) > world_.nodes().size() / 2;
}

}  // namespace paxledger::sim
