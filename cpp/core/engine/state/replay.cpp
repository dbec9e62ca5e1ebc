#include "core/engine/state/replay.hpp"

#include <algorithm>

namespace paxledger::engine {
namespace {

// 0 if the block logs none. A leader puts a checkpoint into a block of its own.
Height checkpoint_logged_by(const ledger::Block& block) {
  if (block.header.op_count != 1) return Height(0);
  const auto command = kv::parse_command(ledger::split_ops(block.ops.view(), 1)->front());
  const auto* const checkpoint = command ? command->as<kv::LogCheckpoint>() : nullptr;
  if (checkpoint == nullptr) return Height(0);
  const auto record = ledger::decode_checkpoint(checkpoint->record);
  return record ? record->checkpoint.height : Height(0);
}

}  // namespace

void Replay::add(const ledger::Block& block) {
  waiting_.push_back(block);
  waiting_bytes_ += sizeof(block) + block.ops.size();
  const Height logged = checkpoint_logged_by(block);
  if (logged > logged_ && logged < block.header.height) {
    logged_ = logged;
    apply_below(logged);
  }
  if (waiting_bytes_ > waiting_bytes_max_) flush();
}

void Replay::apply_below(Height end) {
  const auto rest = std::ranges::find_if(
      waiting_, [end](const ledger::Block& block) { return block.header.height >= end; });
  std::vector<ledger::Block> blocks(waiting_.begin(), rest);
  waiting_.erase(waiting_.begin(), rest);
  for (const ledger::Block& block : blocks) waiting_bytes_ -= sizeof(block) + block.ops.size();
  run_([&state = state_, sink = sink_, recent_bytes_max = recent_bytes_max_, logged = logged_,
        blocks = std::move(blocks)] {
    state.keep_recent_changes(recent_bytes_max);
    for (const ledger::Block& block : blocks) {
      auto applied = state.apply_block(block);
      invariant(applied.ok(), "storage has checked that its blocks are a chain");
      if (sink) sink(block, std::move(applied->record));
      state.drop_trees_below(logged);
    }
  });
}

}  // namespace paxledger::engine
