#include "core/engine/state/applied_state.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "core/engine/membership/membership_change.hpp"
#include "core/kv/state_keys.hpp"

namespace paxledger::engine {
namespace {

bool has_more_than_housekeeping(const std::vector<kv::Command>& commands) {
  return std::ranges::any_of(commands, [](const kv::Command& command) {
    return !kv::traits_of(command.operation).is_housekeeping;
  });
}

}  // namespace

AppliedState::AppliedState(ClusterId cluster) : cluster_(cluster), chain_(cluster) {
  recent_.push_back(chain_.hash());
}

AppliedState::Applied AppliedState::apply_batch(const Batch& batch) {
  return run(chain_.extend(batch.ops, batch.commands, batch.proposal, batch.work_bits, batch.nonce,
                           batch.root),
             batch.commands);
}

Result<AppliedState::Applied> AppliedState::apply_block(const ledger::Block& block) {
  ASSIGN_OR_RETURN(commands, ledger::split_ops(block.ops.view(), block.header.op_count));
  RETURN_IF_ERROR(chain_.append(block));
  return run(block, commands);
}

std::optional<Digest> AppliedState::hash_at(Height height) const {
  if (height < recent_first_ || height > chain_.height()) return std::nullopt;
  return recent_[height.value() - recent_first_.value()];
}

AppliedState::Applied AppliedState::run(ledger::Block block,
                                        const std::vector<std::string_view>& encoded) {
  Applied applied{std::move(block)};
  applied.commands.reserve(encoded.size());
  std::vector<ErrorCode> flaws(encoded.size());
  for (std::size_t i = 0; i < encoded.size(); ++i) {
    const auto command = kv::parse_command(encoded[i]);
    if (command) {
      applied.commands.push_back(*command);
    } else {
      flaws[i] = command.error().code;
    }
  }
  history_.append(applied.block.hash);
  history_bytes_ += ledger::kHeaderBytes + applied.block.ops.size();
  const ledger::Proposal& proposal = applied.block.header.proposal;
  const bool is_strict = store_.version() > kFirstVersion;
  const ClusterTime now = clock_.advance(proposal, is_strict, encoded.size());
  store_.advance_time(now, height(), proposal.timestamp);
  const Revision before = store_.revision();
  // The users of a mirror change without a revision, and a proof or a backup must have them.
  const bool was_mirror = store_.mirroring() != kv::Mirroring::off;
  bool begins_checkpoint = false;
  bool prunes = false;  // then memory must not answer for what the disk gives up
  kv::BlockRecorder recorder(applied.block, store_);
  applied.results.reserve(applied.commands.size());
  for (std::uint32_t position = 0; position < flaws.size(); ++position) {
    if (flaws[position] != ErrorCode::ok) {
      recorder.add(flaws[position]);
      continue;
    }
    const kv::Command& command = applied.commands[applied.results.size()];
    store_.prefetch(applied.commands, applied.results.size());
    begins_checkpoint = begins_checkpoint || command.as<kv::BeginCheckpoint>() != nullptr;
    prunes = prunes || command.as<kv::Prune>() != nullptr;
    applied.results.push_back(run(command, position, recorder, applied.released));
  }
  applied.record = recorder.finish();
  const std::uint64_t recent_bytes = prunes ? 0 : recent_bytes_max_;
  recent_changes_.trim(recent_bytes, clock_.now(), applied.released);
  recent_messages_.end_block(applied.block, store_,
                             std::min(recent_bytes, kv::RecentMessages::kBytesMax));
  if (store_.revision() != before || (was_mirror && has_more_than_housekeeping(applied.commands))) {
    changed_at_ = height();
  }
  if (begins_checkpoint) begin_checkpoint();
  remember_head();
  return applied;
}

kv::CommandResult AppliedState::run(const kv::Command& command, std::uint32_t position,
                                    kv::BlockRecorder& recorder, std::vector<kv::Tree>& released) {
  if (auto next = apply_change(membership_.epoch(), command)) {
    begin_epoch(std::move(*next));
  } else if (const auto* const checkpoint = command.as<kv::LogCheckpoint>()) {
    log_checkpoint(*checkpoint);
  } else if (command.as<kv::BeginCheckpoint>() == nullptr) {
    kv::Effect effect = store_.apply(command, position);
    for (kv::Tree& pages : effect.released) released.push_back(std::move(pages));
    last_client_block_ = height();
    recorder.add(command, effect);
    recent_messages_.note(command, effect.changes);
    for (kv::Change& change : effect.changes) recent_changes_.add(std::move(change), clock_.now());
    return std::move(effect.result);
  }
  recorder.add(ErrorCode::ok);
  return {};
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
