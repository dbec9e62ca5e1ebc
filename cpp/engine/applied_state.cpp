#include "engine/applied_state.hpp"

#include <utility>

#include "engine/membership_change.hpp"
#include "kv/state_keys.hpp"

namespace paxledger::engine {

AppliedState::AppliedState(ClusterId cluster) : cluster_(cluster), chain_(cluster) {
  recent_.push_back(chain_.hash());
}

AppliedState::Applied AppliedState::apply_batch(const Batch& batch) {
  Applied applied;
  applied.block =
      chain_.extend(batch.ops, batch.commands, batch.proposal, batch.work_bits, batch.nonce);
  applied.commands = batch.commands;
  run(applied);
  remember_head();
  return applied;
}

Result<AppliedState::Applied> AppliedState::apply_block(const ledger::Block& block) {
  auto commands = ledger::split_ops(block.ops.view(), block.header.op_count);
  if (!commands) return commands.error();
  if (auto linked = chain_.append(block); !linked) return linked.error();
  Applied applied;
  applied.block = block;
  applied.commands = std::move(*commands);
  run(applied);
  remember_head();
  return applied;
}

std::optional<Digest> AppliedState::hash_at(Height height) const {
  if (height < recent_first_ || height > chain_.height()) return std::nullopt;
  return recent_[height.value() - recent_first_.value()];
}

void AppliedState::run(Applied& applied) {
  const ledger::Block& block = applied.block;
  history_.append(block.hash);
  history_bytes_ += ledger::kHeaderBytes + block.ops.size();
  const ledger::Proposal& proposal = block.header.proposal;
  store_.advance_time(clock_.advance(proposal), height(), proposal.timestamp);
  const Revision before = store_.revision();
  bool begins_checkpoint = false;
  applied.results.reserve(applied.commands.size());
  for (const std::string_view command : applied.commands) {
    store_.prefetch(applied.commands, applied.results.size());
    kv::CommandResult& result = applied.results.emplace_back();
    if (auto next = apply_change(membership_.epoch(), command)) {
      begin_epoch(std::move(*next));
    } else if (kv::has_kind(command, kv::CommandKind::begin_checkpoint)) {
      begins_checkpoint = true;
    } else if (kv::has_kind(command, kv::CommandKind::checkpoint)) {
      log_checkpoint(command);
    } else {
      result = store_.apply(command);
      last_client_block_ = height();
    }
  }
  if (store_.revision() != before) changed_at_ = height();
  if (begins_checkpoint) begin_checkpoint();
}

void AppliedState::begin_epoch(paxos::Membership membership) {
  for (const auto& [node, incarnation] : membership_.voters()) {
    if (membership.contains(node)) continue;
    store_.remove_state(kv::numbered_key(kv::kSignerPrefix, node.value()));
  }
  membership_ = std::move(membership);
  if (membership_.epoch() == Epoch(1)) return;  // the voters of a new cluster: nothing changes
  epoch_began_ = chain_.height();
  clock_.begin_epoch();
}

void AppliedState::remember_head() {
  recent_.push_back(chain_.hash());
  if (recent_.size() > kRecentHeads + 1) {
    recent_.pop_front();
    recent_first_ = recent_first_.next();
  }
}

}  // namespace paxledger::engine
