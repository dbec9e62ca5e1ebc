#include "disk/upkeep/chores/snapshotter.hpp"

#include "core/engine/checkpoints/snapshot.hpp"
#include "disk/storage/recovery/quarantine.hpp"

namespace paxledger::upkeep {

void Snapshotter::ask_if_needed() {
  // A prune is carried out once both snapshots are newer than its command.
  const Height asked_at = context_.situation.mark.asked_at;
  const std::set<Height> heights = context_.snapshots.heights();
  const bool is_for_prune = asked_at > context_.status.pruned &&
                            std::distance(heights.upper_bound(asked_at), heights.end()) < 2;

  const Height newest = context_.snapshots.newest();
  std::optional<Height>& wanted = context_.snapshot_wanted_above;
  if (wanted < newest) wanted.reset();
  const bool is_wanted = wanted || std::exchange(context_.has_outdated_pins, false);
  if (!is_for_prune && (!is_wanted || context_.situation.is_disk_full)) return;
  const Duration rest = (is_for_prune ? 10 : 30) * context_.options.tick;
  if (failed_at_ && context_.host.now() - *failed_at_ < rest) return;
  const Height above = is_for_prune ? std::max(asked_at, newest) : wanted.value_or(newest);
  context_.host.tell_replica(engine::SnapshotWanted{above});
}

// Runs as a job. Errors: damaged, if the memory is corrupt; those of SnapshotStore::write().
Result<std::uint64_t> Snapshotter::write(engine::StateCopy copy) {
  const Height height = copy.height();
  engine::SnapshotEncoder encoder(std::move(copy), context_.options.snapshot_piece_bytes);
  Pacer pacer(context_.host, context_.pace, Lane::snapshots);
  std::uint64_t piece_bytes = 0;
  const auto next = [&] {
    auto piece = encoder.next([&pacer] { pacer.yield(); });
    if (piece) piece_bytes = piece->size();
    return piece;
  };
  const auto pace = [&]() -> Result<void> {
    if (!encoder.is_intact()) return Error{ErrorCode::damaged, "the memory is corrupt"};
    return pacer.step(piece_bytes);
  };
  return context_.snapshots.write(height, next, pace);
}

void Snapshotter::on_failure(Height height, const Error& error) {
  ++context_.status.counters.snapshot_failures;
  context_.report(context_.status.snapshot_error, "cannot write the snapshot of height " +
                                                      std::to_string(height.value()) + ": " +
                                                      error.message);
  failed_at_ = context_.host.now();
  context_.snapshot_wanted_above = context_.snapshots.newest();
  if (error.code == ErrorCode::damaged) context_.host.on_corrupt_memory();
}

Task<> Snapshotter::run() {
  for (;;) {
    while (!next_) co_await context_.next_event();
    engine::StateCopy copy = *std::exchange(next_, std::nullopt);
    const Height height = copy.height();
    const std::string name = "the snapshot of height " + std::to_string(height.value());
    const Instant began = context_.host.now();
    context_.info("begins " + name);

    const bool may_clean = !context_.situation.is_catching_up;
    Height pin;
    const auto job = [&] {
      pin = pin_of_snapshot(copy.tree, height);
      auto written = write(std::move(copy));
      // The quarantine may hold the large snapshot that this one replaces.
      if (written && may_clean)
        (void)storage::clean_quarantine(context_.disk, context_.paths.quarantine());
      return written;
    };
    const auto bytes = co_await context_.run(Lane::snapshots, job);
    if (bytes) {
      const auto took = (context_.host.now() - began) / std::chrono::milliseconds(1);
      context_.info("wrote " + name + ": " + std::to_string(*bytes >> 10) + " KiB in " +
                    std::to_string(took) + " ms");
      context_.pins.note_snapshot(height, pin);
      ++context_.status.counters.snapshots_written;
      context_.status.snapshot_error.clear();
      failed_at_.reset();
    } else {
      on_failure(height, bytes.error());
    }
    context_.host.tell_replica(engine::SnapshotsChanged{context_.snapshots.newest()});
  }
}

}  // namespace paxledger::upkeep
