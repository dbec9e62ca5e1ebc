#include "disk/upkeep/safety.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace paxledger::upkeep {
namespace {

bool may_lose_values_below(const Context& context, Height first) {
  return first > context.history.base_height().next() && !context.must_free_space();
}

}  // namespace

void assert_may_prune(const Context& context, Height first) {
  if (first <= context.blocks.first()) return;
  const Situation& situation = context.situation;
  invariant(context.is_changing_old_files, "a copy and a pruning take turns");
  invariant(context.blocks.options().history.prunes() ||
                first <= std::max(situation.mark.first, situation.urgent_first),
            "without a retention, only a prune removes blocks");
  invariant(!may_lose_values_below(context, first), "pruning waits for the base");
  invariant(first <= situation.pin, "no pruning passes the pin");
  invariant(first <= context.pins.of_snapshots(), "no pruning passes the pin of a snapshot");
}

void assert_may_prune_index(const Context& context, Height first) {
  if (first <= context.history.first()) return;
  invariant(first <= context.blocks.first(), "the index stays as long as its blocks");
  invariant(first <= context.first_to_keep(), "the index of the kept history stays");
  invariant(!may_lose_values_below(context, first), "the index waits for the base");
}

void assert_may_store(const Context& context, HeightRange heights) {
  invariant(heights.first >= context.situation.mark.first, "an erased value does not return");
  const Height applied = std::max(context.blocks.height(), context.history.last());
  invariant(!heights.empty() && heights.last <= applied,
            "a repair adds no block that the replica has not applied");
}

void assert_may_remove_other_bases(const Context& context, Height height) {
  const history::Store& history = context.history;
  invariant(history.base_height() == height, "the new base is in use before the old one goes");
  invariant(height == Height(0) || history.base() != nullptr,
            "the new base was opened before the old one goes");
}

void assert_may_delete_detached(const Context& context, const storage::BlockFile& file) {
  invariant(file.indexed, "a detached file is read before it is deleted");
  const Height last = file.last_run_in({file.first, kHeightMax}).last;
  invariant(last <= context.blocks.height(), "no detached block above the store is deleted");
  invariant(last <= context.blocks.synced() || last < context.first_needed(),
            "a detached block stays until its copy is synced");
}

void assert_are_safe(const Context& context, const std::vector<Need>& needs) {
  const history::Store& history = context.history;
  const Height base = history.base_height();
  bool copies_blocks_after_base = false;
  bool replaces_base = false;
  for (const Need& need : needs) {
    const bool is_copy = need.cause == Need::Cause::copy;
    if (need.part == Hole::Part::blocks) {
      invariant(need.heights.first >= context.situation.mark.first,
                "no repair brings back blocks below the prune mark");
      if (is_copy && need.heights.last > base) copies_blocks_after_base = true;
    }
    if (need.part == Hole::Part::base && is_copy && need.heights.last > base) replaces_base = true;
  }
  const bool has_base = base > Height(0) && !history.is_base_damaged();
  invariant(!(has_base && copies_blocks_after_base && replaces_base),
            "a node keeps its old base while it copies the blocks after it");
}

}  // namespace paxledger::upkeep
