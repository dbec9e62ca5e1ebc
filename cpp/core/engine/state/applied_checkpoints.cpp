// The part of AppliedState that takes checkpoints, and restores the state from one.
//
//   value of kv::kEngineKey := head:bytes[32] history_bytes:u64 checkpoints:u64 epoch_began:u64
//                              clock (core/ledger/cluster_clock.hpp) epoch:u32 command (of that
//                              epoch)
#include "core/engine/membership/membership_change.hpp"
#include "core/engine/state/applied_state.hpp"
#include "core/kv/state_keys.hpp"

namespace paxledger::engine {
namespace {

// The first one at or above `height`; of height 0 if there is none.
ledger::HistorySummary find_summary(const kv::Tree& tree, Height height) {
  const auto entry = tree.seek(kv::numbered_key(kv::kChainPrefix, height.value())).next();
  if (!entry || !entry->key.starts_with(kv::kChainPrefix)) return {};
  return {Height(kv::number_of(entry->key)), entry->value};
}

}  // namespace

void AppliedState::begin_checkpoint() {
  if (open_) return;
  store_.put_state(kv::numbered_key(kv::kChainPrefix, height().value()), history_.checkpoint());
  if (++checkpoints_ > kSummariesMax) store_.remove_oldest(kv::kChainPrefix);

  std::string value(chain_.hash().view());
  append_le(value, history_bytes_);
  append_le(value, checkpoints_);
  append_le(value, epoch_began_.value());
  clock_.append_to(value);
  append_le(value, membership_.epoch().value());
  value += encode_change(membership_).view();
  store_.put_state(kv::kEngineKey, value);
  store_.save();

  open_ = {{{cluster_, height(), history_.root(), {}}, {}}, store_.tree(), history_bytes_};
  checkpoint_time_ = clock_.now();
}

StateCopy AppliedState::unlogged_checkpoint() const {
  StateCopy copy{{{cluster_, height(), history_.root(), {}}, {}}, store_.tree(), history_bytes_};
  // A node must never sign two states for one height. This tree is that of the open checkpoint.
  if (height() == checkpoint_height()) return copy;

  const std::string summary = ledger::HistoryTree(history_).checkpoint();
  copy.tree.put({kv::numbered_key(kv::kChainPrefix, height().value()), summary});
  // The sessions are not saved. Both values end early, so that no node can start from this state.
  std::string counters;
  append_le(counters, store_.revision().value());
  copy.tree.put({kv::kCountersKey, counters});
  std::string value(chain_.hash().view());
  append_le(value, history_bytes_);
  append_le(value, checkpoints_);
  copy.tree.put({kv::kEngineKey, value});
  return copy;
}

Result<AppliedState> AppliedState::restore(StateCopy copy) {
  const ledger::Checkpoint& checkpoint = copy.record.checkpoint;
  AppliedState state(checkpoint.cluster);
  ByteReader in(copy.tree.find(kv::kEngineKey).value_or(kv::Entry()).value);
  state.chain_ = ledger::Chain(checkpoint.height, in.digest());
  state.history_bytes_ = state.restored_bytes_ = copy.history_bytes = in.number<std::uint64_t>();
  state.checkpoints_ = in.number<std::uint64_t>();
  state.epoch_began_ = in.id<Height>();
  state.clock_ = ledger::ClusterClock::read(in);
  const Epoch before(in.number<std::uint32_t>() - 1);
  if (auto voters = apply_change(before, in.rest())) state.membership_ = std::move(*voters);

  const ledger::HistorySummary summary = find_summary(copy.tree, checkpoint.height);
  state.history_ = ledger::HistoryTree(summary);
  auto store = kv::StateMachine::load(copy.tree);
  if (in.failed() || !store || summary.height != checkpoint.height ||
      state.history_.root() != checkpoint.chain) {
    return Error{ErrorCode::damaged, "the state in the snapshot does not match its checkpoint"};
  }
  state.store_ = std::move(*store);
  state.recent_changes_ = kv::RecentChanges(state.store_.revision());
  state.recent_messages_ = kv::RecentMessages(state.store_);
  state.recent_ = {state.chain_.hash()};
  state.recent_first_ = state.changed_at_ = checkpoint.height;
  state.checkpoint_time_ = state.clock_.now();
  state.open_ = std::move(copy);
  return state;
}

void AppliedState::log_checkpoint(const kv::LogCheckpoint& command) {
  if (!open_) return;
  auto record = ledger::decode_checkpoint(command.record);
  // An older one is a second copy, which a new leader recovered.
  if (!record || record->checkpoint.height < open_->height()) return;

  ledger::Checkpoint own = open_->record.checkpoint;
  if (!is_unconfirmed()) own.state = record->checkpoint.state;  // it is compared once it is hashed
  if (own != record->checkpoint && !wrong_at_) wrong_at_ = own.height;

  for (const auto& [node, public_key, signature] : record->signatures) {
    if (!membership_.contains(node) || signing_key(node) == public_key) continue;
    store_.put_state(kv::numbered_key(kv::kSignerPrefix, node.value()), public_key);
    changed_at_ = height();
  }
  logged_ = std::exchange(open_, std::nullopt);
  logged_->record = std::move(*record);
}

void AppliedState::drop_trees_below(Height height) {
  if (open_ && open_->height() < height) open_->tree = {};
  if (logged_ && logged_->height() < height) logged_.reset();
}

std::string_view AppliedState::signing_key(NodeId node) const {
  return store_.find(kv::numbered_key(kv::kSignerPrefix, node.value())).value_or(kv::Entry()).value;
}

void AppliedState::check_state() {
  if (!wrong_at_ && logged_ && logged_->tree.digest() != logged_->record.checkpoint.state) {
    wrong_at_ = logged_->height();
  }
}

bool AppliedState::is_checkpoint_due(std::uint64_t bytes) const {
  constexpr std::uint64_t kIntervalMicroseconds = 60'000'000;
  if (history_bytes_ - (logged_ ? logged_->history_bytes : 0) >= bytes &&
      last_client_block_ > checkpoint_height()) {
    return true;
  }
  return changed_at_ > checkpoint_height() &&
         clock_.now() >= checkpoint_time_.plus(kIntervalMicroseconds);
}

Result<std::string> prove_consistency(const StateCopy& copy, Height known) {
  if (known == Height(0) || known >= copy.height()) return std::string();
  const auto find = [&copy](Height height) { return find_summary(copy.tree, height); };
  if (find(known).height == known) return ledger::HistoryTree::prove(known, copy.height(), find);

  ByteReader in(copy.tree.find(kv::kEngineKey).value_or(kv::Entry()).value);
  in.bytes(sizeof(Digest) + sizeof(std::uint64_t));
  const Height oldest = find(Height(0)).height;
  if (in.number<std::uint64_t>() <= AppliedState::kSummariesMax || known > oldest) {
    return std::string();
  }
  return Error{ErrorCode::pruned, "checkpoint " + std::to_string(known.value()) +
                                      " is too old for a consistency proof; the oldest one is " +
                                      std::to_string(oldest.value())};
}

}  // namespace paxledger::engine
