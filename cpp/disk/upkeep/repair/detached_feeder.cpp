#include "disk/upkeep/repair/detached_feeder.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/ledger/block.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/recovery/quarantine.hpp"
#include "disk/upkeep/safety.hpp"

namespace paxledger::upkeep {
namespace {

using DetachedFile = storage::DetachedBlocks::Entry;

// Whether detached blocks above the store may belong to its chain. The replica's repair ends at the
// last height that its log knows of, and a peer may need the blocks beyond that.
bool may_continue_chain(Context& context) {
  if (context.situation.is_catching_up) return true;
  const Height height = context.blocks.height();
  const auto next = context.detached.read(height.next(), 0);
  if (next.empty()) return false;
  const auto block = ledger::decode_block(next.front());
  const auto hash = context.blocks.trusted_hash(height);
  return block && hash && *hash == block->header.previous;
}

// Whether the file may have a block that the node should keep, and does not have on disk otherwise.
bool is_needed(Context& context, const storage::BlockFile& file) {
  std::vector<HeightRange> lacking{{Height(1), height_below(context.blocks.first())}};
  for (const auto& defect : context.blocks.defects()) {
    lacking.push_back({defect.heights.first, defect.damage.untrusted_through});
    lacking.insert(lacking.end(), defect.damage.gaps.begin(), defect.damage.gaps.end());
  }
  const Height end = may_continue_chain(context) ? kHeightMax : context.blocks.height();
  lacking.push_back({context.blocks.synced().next(), end});

  const bool is_known = file.indexed && !(file.damage && file.damage->has_bad_sector);
  return std::ranges::any_of(lacking, [&](HeightRange range) {
    range = range.from(std::max(context.first_needed(), file.first));
    return !(is_known ? file.last_run_in(range) : range).empty();
  });
}

// Whether the file is damaged, or has other blocks than the store.
bool is_evidence(Context& context, const storage::BlockFile& file) {
  const HeightRange run = file.last_run_in({file.first, kHeightMax});
  if (!file.indexed || run.empty() || (file.damage && file.damage->is_flawed)) return true;
  // The chain may only seem to end below this file, because another one cannot be read.
  if (run.last > context.blocks.height()) return true;
  const auto stored = context.blocks.read(run.last, 0);
  return stored && *stored != context.detached.read(run.last, 0);
}

// The copies in the store may have been damaged since they were written.
Result<void> inspect_copies(Context& context, const storage::BlockFile& file) {
  const Height end = file.first.plus(file.frames.count());
  RETURN_IF_ERROR(context.blocks.inspect(file.first));
  const storage::BlockStore::Extent extent = context.blocks.extent();
  for (const auto& stored : extent.files) {
    if (stored.first <= file.first || stored.first >= end) continue;
    RETURN_IF_ERROR(context.blocks.inspect(stored.first));
  }
  return {};
}

// An error only delays this until the next tick.
void release_unneeded(Context& context) {
  std::vector<DetachedFile>& files = context.detached.entries();
  // A busy node always has unsynced blocks, and a file with a bad sector would wait for them.
  if (!files.empty() && !context.situation.is_catching_up && !context.blocks.sync()) return;
  for (std::size_t index = files.size(); index-- > 0;) {
    const storage::BlockFile& file = files[index].file;
    if (file.indexed && is_needed(context, file)) continue;
    if (file.indexed && (!inspect_copies(context, file) || is_needed(context, file))) continue;
    if (!file.indexed && (context.situation.is_catching_up || !context.status.holes.empty()))
      continue;
    const bool keeps_it = is_evidence(context, file);
    if (!keeps_it) assert_may_delete_detached(context, file);
    if (!context.detached.release(index, keeps_it)) return;
  }
}

// The pruner deletes the files below the first block. But one that the node should keep may have
// been put back by an operator, and be the last copy. Only a lack of room overrules that.
// With an archive, the pruner moves such a file there, so nothing is lost. A file that may have
// kept messages stays in any case.
Result<void> detach_stray_files(Context& context) {
  const bool is_tight = context.host.free_bytes() < context.options.reserve_bytes;
  const bool keeps_history = !is_tight && context.options.archive.empty();
  if (!keeps_history && context.situation.pin >= context.blocks.first()) return {};
  const storage::BlockPlace place = context.blocks.place();
  ASSIGN_OR_RETURN(firsts, storage::list_block_files(context.disk, place.directory));
  for (const Height first : firsts) {
    if (first >= context.blocks.first()) break;
    const auto next = std::ranges::upper_bound(firsts, first);
    const Height end = std::min(next == firsts.end() ? kHeightMax : *next, context.blocks.first());
    const bool is_kept = keeps_history && first >= context.first_to_keep();
    if (!is_kept && !context.is_pinned({first, height_below(end)})) continue;
    const std::string name = storage::block_file_name(first);
    RETURN_IF_ERROR(context.disk.make_directories(place.detached()));
    RETURN_IF_ERROR(context.disk.sync_directory(context.paths.root));
    RETURN_IF_ERROR(
        storage::quarantine_durably(context.disk, place.directory, name, place.detached()));
    context.info("found " + name + " below its first block, and takes from it what it lacks");
  }
  return {};
}

void feed_replica(Context& context) {
  if (!may_continue_chain(context)) return;
  const Height next = context.blocks.height().next();
  auto blocks = context.detached.read(next, 4 * context.options.message_bytes);
  if (!blocks.empty()) context.host.tell_replica(engine::OwnBlocksFound{next, std::move(blocks)});
}

}  // namespace

Task<> feed_detached_blocks(Context& context) {
  if (const auto moved = detach_stray_files(context); !moved) {
    context.error("cannot keep the files below its first block: " + moved.error().message);
  }
  while (!context.detached.list()) co_await context.next_event();
  std::vector<DetachedFile>& files = context.detached.entries();
  for (;;) {
    // Only this chore adds or removes files, so `file` stays valid.
    for (DetachedFile& file : files) {
      if (file.file.indexed) continue;
      const DetachedFile copy = file;
      const auto survey = [&] { return context.detached.survey(copy); };
      auto surveyed = co_await context.run(Lane::compression, survey);
      if (surveyed) file.file = std::move(*surveyed);
      feed_replica(context);
    }
    context.has_surveyed_detached = true;
    release_unneeded(context);
    if (files.empty()) co_return {};

    const std::uint64_t ticks = context.ticks;
    while (context.ticks == ticks) {
      feed_replica(context);
      const Height height = context.blocks.height();
      while (context.ticks == ticks && context.blocks.height() == height)
        co_await context.next_event();
    }
  }
}

}  // namespace paxledger::upkeep
