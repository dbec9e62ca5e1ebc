#include "disk/upkeep/chores/pruner.hpp"

#include "base/try.hpp"
#include "core/kv/topics/keys.hpp"
#include "disk/storage/blocks/pruning.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/recovery/quarantine.hpp"
#include "disk/upkeep/safety.hpp"

namespace paxledger::upkeep {
namespace {

// Whether all files with this suffix are of `least` or above.
Result<bool> has_none_below(storage::Disk& disk, const std::string& directory,
                            std::string_view suffix, Height least) {
  ASSIGN_OR_RETURN(exists, disk.exists(directory));
  if (!exists) return true;
  ASSIGN_OR_RETURN(heights, storage::list_heights(disk, directory, suffix));
  return heights.empty() || heights.front() >= least;
}

}  // namespace

Pruner::Pruner(Context& context)
    : context_(context), pruned_(context.disk, context.paths.root, ".pruned") {
  context.status.pruned = Height(pruned_.value().value_or(0));
  // Without a snapshot from after the prune, the node may apply the erased blocks again, from a
  // peer that still has them. So it has to carry out the prune once more.
  if (context.snapshots.newest() < context.status.pruned) {
    context.status.pruned = Height(0);
    (void)pruned_.clear();
  }
}

// A step costs about as much as a piece of a snapshot. Later steps do not count, so that a large
// backlog is pruned without pauses: the next snapshot waits for it.
storage::Pace Pruner::pace() const {
  constexpr std::uint64_t kCountedStepsMax = 1024;
  Pacer pacer(context_.host, context_.pace, Lane::snapshots);
  return [pacer, steps = std::uint64_t{0}]() mutable {
    return pacer.step(++steps <= kCountedStepsMax ? storage::kSnapshotPieceBytes : 0);
  };
}

bool Pruner::is_asked() const {
  return context_.situation.mark.asked_at > context_.status.pruned;
}

Task<> Pruner::run() {
  constexpr int kTicksAfterFailure = 10;
  for (;;) {
    const std::uint64_t ticks = context_.ticks;
    const auto done = co_await round();
    Instant next = context_.host.now();
    if (done) {
      context_.status.pruning_error.clear();
    } else {
      ++context_.status.counters.pruning_failures;
      context_.report(context_.status.pruning_error,
                      "cannot remove or archive old files: " + done.error().message);
      if (done.error().code == ErrorCode::io) next = context_.after_ticks(kTicksAfterFailure);
    }
    while (context_.ticks == ticks || context_.host.now() < next) co_await context_.next_event();
  }
}

Task<> Pruner::round() {
  // A node that had to apply its blocks again may hold pruned ones once more.
  if (!is_asked() && context_.blocks.first() < context_.situation.mark.first) {
    context_.status.pruned = Height(0);
    CO_RETURN_IF_ERROR(pruned_.clear());
  }
  CO_ASSIGN_OR_RETURN(through, co_await trim_snapshots());
  CO_RETURN_IF_ERROR(co_await learn_pin_of_snapshots());

  while (context_.is_changing_old_files) co_await context_.next_event();
  context_.is_changing_old_files = true;
  const kv::PruneMark mark = context_.situation.mark;
  const auto pruned = co_await prune_blocks(through);
  context_.is_changing_old_files = false;
  context_.notify();
  if (!pruned) co_return pruned.error();

  if (context_.base_error && context_.first_wanted > context_.blocks.first()) {
    co_return Error{ErrorCode::repairing,
                    "cannot keep the values of old blocks: " + context_.base_error->message};
  }
  if (mark.asked_at <= context_.status.pruned) co_return {};
  co_return co_await finish(mark);
}

// Returns the height up to which no snapshot needs the blocks.
Task<Height> Pruner::trim_snapshots() {
  const engine::Retention retention = context_.situation.retention;
  const Height newest = context_.snapshots.newest();
  const auto trim = [&] { return context_.snapshots.trim(retention.in_use, pace()); };
  const auto unneeded = co_await context_.run(Lane::snapshots, trim);
  if (context_.snapshots.newest() < newest) {
    context_.snapshot_wanted_above = context_.snapshots.newest();
    context_.host.tell_replica(engine::SnapshotsChanged{context_.snapshots.newest()});
  }
  if (!unneeded) co_return unneeded.error();
  co_return std::min(*unneeded, retention.majority);
}

// The snapshotter notes the pins of those that it writes. One that a start has found is read once,
// and only by a node that may prune.
Task<> Pruner::learn_pin_of_snapshots() {
  const Situation& situation = context_.situation;
  const std::optional<Height> height = context_.pins.unknown_snapshot();
  const bool may_prune =
      context_.blocks.options().history.prunes() ||
      std::max(situation.mark.first, situation.urgent_first) > context_.blocks.first();
  if (!height || !may_prune) co_return {};
  if (context_.directory.identity().version < kv::kRunsVersion) {
    context_.pins.note_snapshot(*height, height->next());
    co_return {};
  }
  storage::SnapshotStore& snapshots = context_.snapshots;
  const auto read = [&] {
    auto pin = read_pin_of_snapshot(context_.disk, snapshots.path_of(*height), *height, pace());
    if (!pin) (void)snapshots.check(*height);  // It gives a damaged one up.
    return pin;
  };
  const auto pin = co_await context_.run(Lane::snapshots, read);
  if (pin) {
    context_.pins.note_snapshot(*height, *pin);
    co_return {};
  }
  if (snapshots.heights().contains(*height)) co_return pin.error();
  context_.error("found damage in " + snapshots.path_of(*height) + ": " + pin.error().message);
  context_.snapshot_wanted_above = snapshots.newest();
  if (*height > snapshots.newest())
    context_.host.tell_replica(engine::SnapshotsChanged{snapshots.newest()});
  co_return {};
}

// Lowers `through` below all pins. Freeing a full disk comes before the hold of a backup.
Height Pruner::below_pins(Height through, Height unwanted_below) {
  storage::BlockStore& blocks = context_.blocks;
  const Situation& situation = context_.situation;
  const int ticks = is_asked() ? Pins::kTicksHeldAgainstPrune : Pins::kTicksHeld;
  const Height held =
      context_.must_free_space() ? kHeightMax : context_.pins.held(context_.host.now(), ticks);
  const Height present = std::min(through, height_below(std::min(situation.pin, held)));
  const Height allowed = std::min(present, height_below(context_.pins.of_snapshots()));

  // Without writes, no snapshot would ever follow a carry or a drop.
  const HeightRange waiting{
      blocks.first_after_pruning(allowed, situation.wall, unwanted_below),
      height_below(blocks.first_after_pruning(present, situation.wall, unwanted_below))};
  std::uint64_t bytes = 0;
  for (const auto& file : blocks.extent().files)
    bytes += waiting.contains(file.first) ? file.bytes : 0;
  const bool is_worth_snapshots = bytes > (context_.lacks_room() ? 0 : 2 * situation.data_bytes);
  context_.has_outdated_pins = is_worth_snapshots && !context_.pins.unknown_snapshot() &&
                               situation.retention.in_use == Height(0);
  return allowed;
}

Task<> Pruner::prune_blocks(Height through) {
  const Height before = context_.blocks.first();
  const auto given_up = give_up_blocks(through);
  const Height first = context_.blocks.first();
  if (first > before) {
    context_.pruned_below = first;
    context_.info("pruned the blocks below " + std::to_string(first.value()));
  }
  // Free the space also after an error, which may be a lack of it.
  if (first > before || first != swept_below_) {
    swept_below_ = Height(1);
    const auto sweep = [&] {
      return storage::sweep_blocks(context_.disk, context_.paths.blocks(), first,
                                   context_.options.archive, pace());
    };
    CO_RETURN_IF_ERROR(co_await context_.run(Lane::snapshots, sweep));
    swept_below_ = first;
  }
  co_return given_up;
}

Result<void> Pruner::give_up_blocks(Height through) {
  storage::BlockStore& blocks = context_.blocks;
  const Situation& situation = context_.situation;
  const Height marked = situation.mark.first;
  const Height unwanted_below = std::max(marked, situation.urgent_first);
  // A scrub may have found a snapshot damaged since they were counted.
  const std::set<Height> snapshots = context_.snapshots.heights();
  through = snapshots.size() < 2 ? Height(0) : std::min(through, *std::next(snapshots.rbegin()));
  through = below_pins(through, unwanted_below);

  Height wanted = blocks.first_after_pruning(through, situation.wall, unwanted_below);
  if (marked <= through.next()) wanted = std::max(wanted, marked);
  context_.first_wanted = wanted > blocks.first() ? wanted : Height(0);

  // Freeing space comes first. The next base has what is still current, and what peers have.
  const bool lacks_room = context_.must_free_space();
  if (!lacks_room) through = std::min(through, context_.history.base_height());
  if (!lacks_room || situation.has_pin()) {
    const HeightRange going{blocks.first(), std::min(through, height_below(wanted))};
    const Height lowest = lacks_room ? situation.pin : context_.first_needed();
    ASSIGN_OR_RETURN(needed, context_.leftovers.find_needed_file(going, lowest));
    if (needed) through = height_below(*needed);
  }
  assert_may_prune(context_, blocks.first_after_pruning(through, situation.wall, unwanted_below));
  RETURN_IF_ERROR(blocks.prune(through, situation.wall, unwanted_below));
  // The index may reach below the blocks while those are copied back.
  const Height first_indexed = std::min(blocks.first(), context_.first_needed());
  assert_may_prune_index(context_, first_indexed);
  RETURN_IF_ERROR(context_.history.prune(first_indexed));
  if (!is_asked()) return {};

  if (blocks.first() < marked) {
    if (marked > through.next()) return {};
    assert_may_prune(context_, marked);
    RETURN_IF_ERROR(blocks.cut(marked));
  }
  if (context_.history.first() < marked && context_.first_needed() < marked) return {};
  assert_may_prune_index(context_, marked);
  return context_.history.cut(std::max(marked, Height(1)));
}

// Whether the old values are left in no file but the log and the quarantine.
Result<bool> Pruner::is_erased(const kv::PruneMark& mark) const {
  if (context_.blocks.first() < mark.first || context_.blocks.compresses_pruned_file() ||
      context_.writes_base || !context_.has_surveyed_detached) {
    return false;
  }
  if (context_.history.first() < mark.first) return false;
  const auto& detached = context_.detached.entries();
  if (!detached.empty() && detached.front().file.first < mark.first) return false;
  ASSIGN_OR_RETURN(has_new_snapshots, has_none_below(context_.disk, context_.paths.snapshots(),
                                                     storage::kSnapshotSuffix, mark.asked_at));
  if (!has_new_snapshots) return false;
  const Height base = height_below(std::max(mark.first, Height(1)));
  return has_none_below(context_.disk, context_.paths.history(), history::kBaseSuffix, base);
}

// The log comes last, because its new segment needs room.
Task<> Pruner::finish(const kv::PruneMark& mark) {
  CO_ASSIGN_OR_RETURN(is_ready, is_erased(mark));
  if (!is_ready) co_return {};
  if (!context_.host.renew_log(mark.asked_at)) {
    const Slot awaited = context_.host.awaited_slot();
    if (awaited > slot_of(context_.blocks.height())) {
      context_.host.tell_replica(engine::SlotWanted{awaited});
    }
    co_return {};
  }

  invariant(context_.blocks.first() >= mark.first, "only a finished prune empties the quarantine");
  const auto clean_up = [&]() -> Result<void> {
    storage::Disk& disk = context_.disk;
    const storage::DirectoryPaths& paths = context_.paths;
    RETURN_IF_ERROR(
        storage::remove_heights(disk, paths.snapshots(), storage::kPartialSuffix, mark.asked_at));
    RETURN_IF_ERROR(storage::clean_quarantine(disk, paths.quarantine(), 0));
    for (const std::string& directory : {paths.quarantine(), paths.blocks(), paths.history()}) {
      ASSIGN_OR_RETURN(exists, disk.exists(directory));
      if (exists) RETURN_IF_ERROR(disk.sync_directory(directory));
    }
    return pruned_.set(mark.asked_at.value());
  };
  CO_RETURN_IF_ERROR(co_await context_.run(Lane::snapshots, clean_up));
  context_.status.pruned = mark.asked_at;
  context_.info("has carried out the prune of block " + std::to_string(mark.asked_at.value()));
  co_return {};
}

}  // namespace paxledger::upkeep
