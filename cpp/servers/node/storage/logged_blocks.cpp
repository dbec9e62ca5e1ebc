#include "servers/node/storage/logged_blocks.hpp"

#include <map>

#include "core/engine/writes/batch.hpp"
#include "core/ledger/chain.hpp"

namespace paxledger::node {

LoggedBlocks::LoggedBlocks(const paxos::Head& head, const paxos::DurableState& log,
                           std::size_t window_slots)
    : chosen_through_(head.height) {
  std::map<paxos::Ballot, Slot> highest;
  for (const auto& [slot, accepted] : log.accepted) highest[accepted.ballot] = slot;
  ledger::Chain chain(head.height, head.hash);
  for (const auto& [slot, accepted] : log.accepted) {
    const auto batch = engine::decode_batch(accepted.value);
    if (!batch || height_of(slot) != chain.height().next()) break;
    const bool is_chosen = highest[accepted.ballot].value() - slot.value() >= window_slots;
    if (is_chosen && chosen_through_ == chain.height()) chosen_through_ = height_of(slot);
    if (chosen_through_ == head.height) break;
    blocks_.push_back(
        chain.extend(batch->ops, batch->commands, batch->proposal, batch->work_bits, batch->nonce));
  }
}

std::vector<ledger::Block> LoggedBlocks::replaced_by(std::span<const ledger::Block> applied) {
  for (const ledger::Block& block : applied) {
    if (blocks_.empty()) break;
    if (block.hash != blocks_.front().hash) return take();
    blocks_.pop_front();
    if (block.header.height == chosen_through_) blocks_.clear();
  }
  return {};
}

std::vector<ledger::Block> LoggedBlocks::take() {
  std::vector<ledger::Block> blocks(blocks_.begin(), blocks_.end());
  blocks_.clear();
  return blocks;
}

}  // namespace paxledger::node
