#include "sim/world/upkeep_host.hpp"

#include <algorithm>
#include <utility>

#include "disk/upkeep/upkeep.hpp"
#include "sim/world/describe.hpp"
#include "sim/world/world_node.hpp"

namespace paxledger::sim {

World::UpkeepHost::UpkeepHost(World& world, Node& node)
    : world_(world),
      node_(node),
      first_block_(node.disk.first_block()),
      snapshot_(node.disk.snapshot()) {
  const DiskOptions& disk = world.options_.disk;
  upkeep::Options options{.tick = world.upkeep_tick(),
                          .message_bytes = disk.repair_message_bytes,
                          .snapshot_piece_bytes = disk.snapshot_piece_bytes,
                          .compressed_piece_bytes = disk.compressed_piece_bytes,
                          .checkpoint_bytes = world.options_.limits.checkpoint_bytes,
                          .first_request_id = node.starts << 32};
  if (disk.scrub_interval > Duration(0)) options.scrub_interval = disk.scrub_interval;
  node.disk.start_upkeep(*this, options);
}

// --- for the world -------------------------------------------------------------------------------

bool World::UpkeepHost::tick_if_due() {
  constexpr std::uint64_t kTicksBetweenInventories = 8;
  if (now() < next_tick_) return false;
  if (!node_.disk.flush_blocks()) return true;
  next_tick_ = now() + world_.upkeep_tick();
  if (++ticks_ % kTicksBetweenInventories == 0) node_.disk.forget_healed_rot();

  auto situation = upkeep::Situation::of(*node_.replica, now(), world_.wall(node_));
  if (world_.options_.disk.compressed_piece_bytes == 0) situation.may_compress = false;
  if (now() < asked_until_) situation.asked_first = asked_first_;
  marked_ = situation.mark.first;
  // A node that is short of room may follow a prune that it has not applied, once that is decided.
  if (situation.is_disk_full || free_bytes() < 2 * situation.data_bytes) {
    marked_ = std::max(marked_, world_.checkpoints_.prune_mark(world_.history().height()).first);
  }
  const paxos::Membership& voters = node_.replica->membership();
  if (voters_.empty() || voters_.back().epoch() != voters.epoch()) voters_.push_back(voters);
  node_.disk.upkeep().tick(std::move(situation));
  if (ticks_ % kTicksBetweenInventories == 0) node_.disk.upkeep().check_invariants();
  offer_snapshot();
  return true;
}

void World::UpkeepHost::receive(NodeId from, const paxos::UpkeepMessage& message) {
  if (node_.disk.flush_blocks()) node_.disk.upkeep().receive(from, message);
}

void World::UpkeepHost::write_snapshot(const engine::StateCopy& copy) {
  waiting_snapshot_ = copy;
  offer_snapshot();
}

void World::UpkeepHost::offer_snapshot() {
  if (waiting_snapshot_ && node_.disk.begin_snapshot(*waiting_snapshot_)) waiting_snapshot_.reset();
}

void World::UpkeepHost::verify() {
  if (!node_.disk.flush_blocks()) return;
  node_.disk.upkeep().verify([this](const Result<storage::VerifyReport>& report) {
    if (report) world_.note_task(node_, "verify", "has verified its files up to", report->height);
  });
}

void World::UpkeepHost::ask_to_free(Height first) {
  constexpr int kTicksAsked = 5;
  asked_first_ = first;
  asked_until_ = now() + kTicksAsked * world_.upkeep_tick();
}

// --- checks --------------------------------------------------------------------------------------

void World::UpkeepHost::check() {
  NodeDisk& disk = node_.disk;
  disk.note_snapshots();
  if (std::exchange(snapshot_, disk.snapshot()) < disk.snapshot()) {
    world_.note_task(node_, "snapshot", "writes the snapshot of height", snapshot_);
    world_.checkpoints_.has_snapshot(node_.id, snapshot_);
  }
  const Height first = disk.first_block();
  if (first < first_block_) disk.note_copy_below(first_block_);
  if (std::exchange(first_block_, first) < first) check_pruning(first);
  // Pruning by the setting begins with a higher base, which lacks the values of what is about to
  // go.
  const Height based = disk.upkeep().history().base_height().next();
  if (based > first && world_.options_.disk.prunes()) {
    world_.pruned_below_ = std::max(world_.pruned_below_, based);
  }
  if (world_.accusations_allowed_) return;

  if (std::exchange(pruned_, status_.pruned) < status_.pruned) world_.check_erasure(node_.id);
  const bool is_ready = status_.messages.state == upkeep::KeptMessages::State::complete;
  if (!std::exchange(was_ready_, is_ready) && is_ready) world_.check_readiness(node_);
  if (!status_.wrong_peers.empty()) {
    world_.safety_.violated("accusation", node_.id,
                            "does not believe node " + name(status_.wrong_peers.front()));
  }
  if (const std::string hole = disk.unexplained_hole(); !hole.empty()) {
    world_.safety_.violated("damage", node_.id, "has a hole that no fault has made: " + hole);
  }
}

void World::UpkeepHost::check_pruning(Height first) {
  world_.note_task(node_, "prune", "prunes the blocks below", first);
  if (!world_.options_.disk.prunes() && first > marked_) {
    world_.safety_.violated("pruning", node_.id, "gives up blocks although it is to keep them");
  }
  world_.check_pin(node_, first);
  std::string complaint;
  for (const paxos::Membership& voters : voters_) {
    complaint = world_.checkpoints_.prunes(first, node_.disk.trusted_snapshots(), voters);
    if (complaint.empty()) break;
  }
  world_.report_violation(node_, complaint);

  world_.pruned_below_ = std::max(world_.pruned_below_, first);
  // Freeing space comes first, so a full disk may cost old values.
  const bool has_base = node_.disk.upkeep().history().base_height().next() >= first;
  if (has_base || !node_.disk.disk().was_full()) return;
  world_.excuses_.excuse_values_below(first);
  world_.note_loss(Excuse::full_disk,
                   "a full disk was pruned below block " + std::to_string(first.value()));
}

// --- for the upkeep ------------------------------------------------------------------------------

Instant World::UpkeepHost::now() const {
  return world_.local_now(node_);
}

void World::UpkeepHost::later(std::function<void()> work, Duration delay) {
  world_.add_job(node_, delay, [work = std::move(work)] {
    work();
    return std::nullopt;
  });
}

void World::UpkeepHost::run(upkeep::Job job) {
  std::deque<upkeep::Job>& lane = lanes_[static_cast<std::size_t>(job.lane)];
  lane.push_back(std::move(job));
  if (lane.size() == 1) begin_next(lane);
}

void World::UpkeepHost::begin_next(std::deque<upkeep::Job>& lane) {
  const auto work = [this, &lane] {
    lane.front().work();
    later(std::move(lane.front().done));
    lane.pop_front();
    if (!lane.empty()) begin_next(lane);
  };
  later(work, lane.front().delay);
}

void World::UpkeepHost::send(NodeId to, paxos::UpkeepMessage message) {
  if (node_.replica) world_.leave(node_, {to, std::move(message)});
}

void World::UpkeepHost::tell_replica(engine::Input input) {
  for_replica_.push_back(std::move(input));
  world_.add_job(node_, {}, [this] {
    engine::Input oldest = std::move(for_replica_.front());
    for_replica_.pop_front();
    if (std::holds_alternative<engine::SnapshotsChanged>(oldest)) next_tick_ = now();
    // The upkeep passes on more once these are stored. On a real node they fill a batch of the
    // block thread, which does not wait for the next write to the log.
    if (std::holds_alternative<engine::OwnBlocksFound>(oldest)) {
      later([this] { (void)node_.disk.flush_blocks(); });
    }
    return oldest;
  });
}

void World::UpkeepHost::want_state() {
  later([this] {
    if (!node_.disk.flush_blocks()) return;
    const kv::StateMachine& state = node_.replica->applied().store();
    node_.disk.upkeep().offer_state({state.tree(), state.revision()});
  });
}

bool World::UpkeepHost::renew_log(Height mark) {
  if (node_.disk.forgotten() >= mark) return true;
  if (!node_.disk.full()) later([this, mark] { node_.disk.forget(mark); });
  return false;
}

Slot World::UpkeepHost::awaited_slot() const {
  return node_.disk.awaited_slot();
}

std::uint64_t World::UpkeepHost::free_bytes() const {
  return node_.disk.disk().bytes_free();
}

void World::UpkeepHost::log(storage::Notice notice) {
  world_.note({.kind = Event::Kind::notice, .node = node_.id, .name = "upkeep"},
              [&] { return name(node_.id) + " upkeep: " + notice.text; });
}

void World::UpkeepHost::on_corrupt_memory() {
  world_.safety_.violated("state", node_.id, "later commands have changed a copy of its tree");
}

void World::UpkeepHost::on_disk_failed(const Error& error) {
  node_.disk.fail(error);
}

}  // namespace paxledger::sim
