#include "disk/upkeep/history_recovery.hpp"

#include "base/try.hpp"
#include "core/kv/commands/outcome.hpp"
#include "disk/storage/blocks/pruning.hpp"

namespace paxledger::upkeep {

Result<history::Store> HistoryRecovery::open(history::Store::Head head) {
  ASSIGN_OR_RETURN(first_block, storage::read_first_block(disk_, paths_.blocks()));
  head.first_block = first_block;
  return history::Store::open(disk_, paths_.history(), head, table_changes_);
}

void HistoryRecovery::add(const ledger::Block& block, kv::BlockRecord record) {
  if (!store_) {
    store_ = open({storage::height_below(record.height), block.header.previous,
                   kv::revision_before(record.outcomes)});
  }
  if (!*store_) return;
  const auto added = (*store_)->add(std::move(record));
  if (!added && added.error().code != ErrorCode::disk_full) store_ = added.error();
}

Result<history::Store> HistoryRecovery::finish(const engine::AppliedState& state) {
  if (store_) return std::move(*store_);
  return open({state.height(), state.head().hash, state.store().revision()});
}

}  // namespace paxledger::upkeep
