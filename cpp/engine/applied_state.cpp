#include "engine/applied_state.hpp"

#include <utility>

#include "engine/membership_change.hpp"
#include "kv/state_keys.hpp"

namespace paxledger::engine {

AppliedState::AppliedState(ClusterId cluster) : cluster_(cluster), chain_(cluster) {
  recent_.push_back(chain_.hash());
}

AppliedState::Applied AppliedState::apply_batch(const Batch& batch) {
  return run(chain_.extend(batch.ops, batch.commands, batch.proposal, batch.work_bits, batch.nonce),
             batch.commands);
}

Result<AppliedState::Applied> AppliedState::apply_block(const ledger::Block& block) {
  auto commands = ledger::split_ops(block.ops.view(), block.header.op_count);
  if (!commands) return commands.error();
  if (auto linked = chain_.append(block); !linked) return linked.error();
  return run(block, *commands);
}

std::optional<Digest> AppliedState::hash_at(Height height) const {
  if (height < recent_first_ || height > chain_.height()) return std::nullopt;
  return recent_[height.value() - recent_first_.value()];
}

AppliedState::Applied AppliedState::run(ledger::Block block,
                                        const std::vector<std::string_view>& encoded) {
  Applied applied{std::move(block)};
  applied.commands.reserve(encoded.size());
  for (const std::string_view bytes : encoded) {
    if (const auto command = kv::parse_command(bytes)) applied.commands.push_back(*command);
  }
  history_.append(applied.block.hash);
  history_bytes_ += ledger::kHeaderBytes + applied.block.ops.size();
  const ledger::Proposal& proposal = applied.block.header.proposal;
  store_.advance_time(clock_.advance(proposal), height(), proposal.timestamp);
  const Revision before = store_.revision();
  bool begins_checkpoint = false;
  applied.results.reserve(applied.commands.size());
  for (const kv::Command& command : applied.commands) {
    store_.prefetch(applied.commands, applied.results.size());
    kv::CommandResult& result = applied.results.emplace_back();
    if (auto next = apply_change(membership_.epoch(), command)) {
      begin_epoch(std::move(*next));
    } else if (command.as<kv::BeginCheckpoint>() != nullptr) {
      begins_checkpoint = true;
    } else if (const auto* const checkpoint = command.as<kv::LogCheckpoint>()) {
      log_checkpoint(*checkpoint);
    } else {
      result = store_.apply(command).result;
      last_client_block_ = height();
    }
  }
  if (store_.revision() != before) changed_at_ = height();
  if (begins_checkpoint) begin_checkpoint();
  remember_head();
  return applied;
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
