// The history: applying chosen values, fetching missing blocks, detecting and repairing a wrong
// history.

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "core/engine/replica_impl.hpp"

namespace paxledger::engine {

// --- applying --------------------------------------------------------------------------------

void Replica::Impl::apply_chosen() {
  while (true) {
    std::optional<paxos::Value> value;
    if (!leader_) {
      value = learner_.chosen_at(applied_slot().next(), acceptor_);
    } else if (auto chosen = leader_->take_chosen()) {
      invariant(chosen->slot == applied_slot().next(), "slots are applied in order");
      value = std::move(chosen->value);
    }
    if (!value) return;
    auto batch = decode_batch(*value);
    invariant(batch.ok(), "a chosen value is a batch: acceptors check before they accept");
    if (leader_) leader_->batch_wait.on_answered(batch->commands.size(), now_);
    batch->root = roots_.root_of(applied_slot().next(), *batch, acceptor_);
    on_applied(applied_.apply_batch(*batch));
  }
}

void Replica::Impl::on_applied(AppliedState::Applied applied) {
  acceptor_.forget_through(applied_slot());
  catch_up_.on_progress(now_);
  if (candidate_) candidate_->progressed_at = now_;
  if (!requests_.empty()) {
    // With keys, a node refuses the commands of a session that it has not applied. So a follower
    // must hear of the decision before its client does.
    const auto opens_with_key = [](const kv::Command& each) {
      const auto* const opening = each.as<kv::OpenSession>();
      return opening != nullptr && !opening->owner.empty();
    };
    if (leader_ && std::ranges::any_of(applied.commands, opens_with_key))
      send_to_peers(own_heartbeat());
    for (std::size_t i = 0; i < applied.commands.size(); ++i) {
      resolve(command_key(applied.commands[i]), applied.results[i]);
    }
  }
  const auto raises = [](const kv::Command& each) {
    return each.as<kv::RaiseVersion>() != nullptr;
  };
  if (std::ranges::any_of(applied.commands, raises)) {  // V6
    notice(Notice::Level::info, "the cluster has version " + std::to_string(version().value()));
    watch_versions();
  }
  answers_.watches().wake(applied.record);
  out_->new_blocks.push_back(std::move(applied.block));
  out_->records.push_back(std::move(applied.record));
  std::ranges::move(applied.released, std::back_inserter(out_->released));
  if (membership().epoch() > election_.epoch()) begin_epoch();
  // Reads at the followers may wait for this block.
  if (leader_ && applied_slot() == leader_->checkpoint_proposed) send_to_peers(own_heartbeat());
  act_on(checkpoints_.compare(applied_, *out_));
}

// --- divergence ------------------------------------------------------------------------------

void Replica::Impl::compare_head(NodeId from, const paxos::Heartbeat& heartbeat) {
  const auto& head = heartbeat.head;
  on_compared(from, head.height,
              history_votes_.compare(from, heartbeat, applied_.hash_at(head.height)));
}

// Compares heads that were ahead of this node when they were reported.
void Replica::Impl::compare_reached_heads() {
  const Height before = history_votes_.reach(applied_.height());
  if (before == applied_.height()) return;
  for (const auto& [node, peer] : election_.peers()) {
    const Height height = peer.last.head.height;
    if (height > before && height <= applied_.height()) compare_head(node, peer.last);
  }
}

void Replica::Impl::on_compared(NodeId from, Height at, bool is_new_conflict) {
  if (is_new_conflict) {
    notice(Notice::Level::error, node_name(from) + " has another block at height " +
                                     std::to_string(at.value()) + " or below");
  }
  if (diverged_ || !history_votes_.is_outvoted()) return;
  const Height conflict = *history_votes_.first_conflict();
  diverged_ = "this node's chain differs from that of a majority at height " +
              std::to_string(conflict.value()) + " or below";
  stop_serving("its history is not that of the majority");
  out_->diverged_at = conflict;
  notice(Notice::Level::error, *diverged_);
}

// --- catching up -----------------------------------------------------------------------------

void Replica::Impl::catch_up(bool urgent) {
  if (leader_ || diverged_ || log_.disk().backlogged) return;
  if (fetch_snapshot() || snapshot_catch_up_.is_under_way(links_, this_step())) return;
  if (!urgent && awaits_accept()) return;
  if (const auto peer = catch_up_.pick(election_, links_, applied_.height(), now_, urgent)) {
    fetch_blocks(*peer);
  }
}

void Replica::Impl::fetch_blocks(NodeId peer) {
  // One block shows whether this node's own blocks belong to the peer's history.
  const bool is_test = history_votes_.fits_both_versions(election_.peers().at(peer).last);
  const std::size_t bytes = is_test ? 0 : settings_.limits.catch_up_bytes;
  send(peer, paxos::FetchBlocks{applied_.height().next(), static_cast<std::uint32_t>(bytes)});
}

// Heartbeats overtake Accepts, which arrive in order: only a later one shows that one is missing,
// however far the others are ahead. Values of earlier ballots show nothing.
bool Replica::Impl::awaits_accept() const {
  std::uint64_t next = applied_slot().value() + 1;
  const bool has_no_gap = std::ranges::all_of(acceptor_.accepted(), [&](const auto& held) {
    return held.second.ballot != acceptor_.promised() || held.first.value() == next++;
  });
  return links_.is_receiving(election_.leader(), now_) && !is_non_voting() && has_no_gap &&
         catch_up_.skipped() <= applied_slot();
}

void Replica::Impl::on(NodeId from, const paxos::FetchBlocks& message) {
  const std::size_t bytes =
      std::min<std::size_t>(message.bytes_max, settings_.limits.catch_up_bytes);
  out_->loads.push_back({from, message.first, bytes});
}

void Replica::Impl::on(BlocksLoaded& input) {
  if (input.pruned) return on(input.to, paxos::FetchSnapshot{snapshots_.newest(), 0});
  if (input.blocks.empty() && input.first <= applied_.height()) return;  // not on disk yet
  // Forged blocks may be the cause of a wrong state.
  const bool is_in_doubt = is_disputed() || checkpoints_.wrong_at().has_value();
  send_fetched(input.to,
               paxos::Blocks{input.first, std::move(input.blocks), applied_.head(), is_in_doubt});
}

// Without the damage, the start would have applied these blocks. They count as copied all the same,
// so that they make this node no second witness of the peer that filled the gap. They may reach
// beyond the end of its repair, and a peer may be unable to vote without them.
void Replica::Impl::on(OwnBlocksFound& input) {
  if (leader_ || log_.disk().backlogged) return;
  for (std::size_t i = 0; i < input.blocks.size(); ++i) {
    if (input.first.plus(i) <= applied_.height()) continue;
    const auto block = ledger::decode_block(input.blocks[i]);
    if (!block) return;
    auto applied = applied_.apply_block(*block);
    if (!applied) return;
    history_votes_.on_copied(applied_.height());
    on_applied(std::move(*applied));
  }
  catch_up_.on_own_blocks(now_);
}

void Replica::Impl::on(NodeId from, const paxos::Blocks& message) {
  links_.on_fetched(from);
  if (log_.disk().backlogged || !catch_up_.may_begin(election_, now_)) return;
  // A leader applies only values that were chosen under its own ballot.
  const bool progressed = !leader_ && apply_fetched(from, message);
  // First apply what the log has above the fetched blocks, so as not to fetch that as well.
  if (progressed) apply_chosen();
  const bool ended = catch_up_.on_blocks(from, message.first, applied_.height());
  if ((progressed || ended) && message.head.height > applied_.height()) catch_up(true);
}

bool Replica::Impl::apply_fetched(NodeId from, const paxos::Blocks& message) {
  bool all_fit = true;
  std::vector<ledger::Block> run;  // the blocks that this node needs
  for (std::size_t i = 0; i < message.blocks.size() && all_fit; ++i) {
    const Height at(message.first.value() + i);
    if (at <= applied_.height()) continue;
    // A gap: this answers an older request.
    if (at.value() != applied_.height().value() + run.size() + 1) return false;
    auto block = ledger::decode_block(message.blocks[i]);
    if (block) {
      run.push_back(std::move(*block));
      continue;
    }
    notice(Notice::Level::error, "refused block " + std::to_string(at.value()) + " from " +
                                     node_name(from) + ": " + block.error().message);
    all_fit = false;
  }
  if (run.empty()) return false;
  // A block that does not link is never applied. It shows a conflict, also during a dispute.
  const bool links = run.front().header.previous == applied_.head().hash;
  if (links && !history_votes_.may_apply(from, run, message, this_step())) return false;
  if (links && !message.disputed && catch_up_by_snapshot(from, run)) return false;
  for (const auto& block : run) {
    // Do not trust the peer: its blocks must link to this node's own head.
    auto applied = applied_.apply_block(block);
    if (!applied) {
      const Height at = applied_.height();
      const Height confirmed = election_.peers().at(from).last.confirmed;
      const bool is_new_conflict = history_votes_.contradict(from, at, confirmed);
      if (is_new_conflict) {  // the node asks again and again while the dispute lasts
        notice(Notice::Level::error, "block " + std::to_string(at.next().value()) + " from " +
                                         node_name(from) +
                                         " does not link: " + applied.error().message);
      }
      on_compared(from, at, is_new_conflict);
      return false;
    }
    history_votes_.on_copied(applied_.height());
    on_applied(std::move(*applied));
  }
  return all_fit;
}

// Precondition: `run` links to this node's head (S1).
bool Replica::Impl::catch_up_by_snapshot(NodeId from, const std::vector<ledger::Block>& run) {
  if (snapshot_catch_up_.is_under_way(links_, this_step())) return true;
  if (transfer_.is_fetching() || applied_.is_unconfirmed() || log_.disk().full) return false;
  // S2.
  if (!blocks_.has_blocks(applied_.height()) || acceptor_.at(applied_slot().next()) != nullptr) {
    return false;
  }
  if (!snapshot_catch_up_.is_due(from, run, history_votes_, this_step())) return false;
  // The directory is being raised to the version of the snapshot. The node asks again in a moment.
  const paxos::Heartbeat& sender = election_.peers().at(from).last;
  if (!gate_.may_store_snapshot(sender, sender.snapshot)) return true;
  snapshot_catch_up_.on_asked(from, this_step());
  send(from, paxos::FetchSnapshot{sender.snapshot, 0});
  return true;
}

// --- repair ----------------------------------------------------------------------------------

std::string Replica::Impl::repair_reason() const {
  if (diverged_) return *diverged_;
  if (checkpoints_.wrong_at()) {
    return "this node's state differs from that of a majority at checkpoint " +
           std::to_string(checkpoints_.wrong_at()->value()) +
           "; serves nothing until it has rebuilt it";
  }
  if (blocks_.is_repairing()) return blocks_.describe(applied_.height());
  if (!is_member()) {
    return membership().contains(settings_.self)
               ? "new, or lost its disk; fetches the history, then votes"
               : "does not vote; was removed, or not added yet";
  }
  if (applied_.is_unconfirmed()) return "fetches the blocks that confirm its snapshot";
  if (!is_disputed()) return {};
  return "another node has another history than this one from height " +
         std::to_string(history_votes_.first_conflict()->value()) +
         " or below, and no majority confirms either: refuses reads and writes. Compare "
         "them with 'paxledger verify', stop the wrong node, move its data "
         "directory away and start it again";
}

void Replica::Impl::watch_repair() {
  if (is_member()) blocks_.sync_through(applied_.epoch_began(), applied_, *out_);
  // If a power failure took the disputed blocks, this node could copy forged ones in their place.
  if (is_disputed()) blocks_.sync_through(*history_votes_.first_conflict(), applied_, *out_);
  if (blocks_.is_repairing()) blocks_.continue_repair(this_step());
}

}  // namespace paxledger::engine
