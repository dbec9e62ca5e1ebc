#include "sim/checks/safety.hpp"

#include <algorithm>

#include "core/engine/membership/membership_change.hpp"
#include "core/engine/writes/batch.hpp"
#include "sim/checks/model_changes.hpp"
#include "sim/world/describe.hpp"

namespace paxledger::sim {

bool changes_voters(Epoch epoch, const paxos::Value& value) {
  const auto batch = engine::decode_batch(value);
  return batch && std::any_of(batch->commands.begin(), batch->commands.end(), [&](auto command) {
           return engine::apply_change(epoch, command).has_value();
         });
}

void SafetyCheck::violated(const std::string& rule, NodeId node, const std::string& text) {
  violations_.push_back(rule + ": node " + name(node) + ": " + text);
}

void SafetyCheck::value_seen(NodeId node, const paxos::Ballot& ballot, Slot slot,
                             const paxos::Value& value) {
  auto [entry, fresh] = votes_[slot].try_emplace(ballot, Votes{value, {}});
  if (fresh && changes_voters(ballot.epoch, value)) changes_.try_emplace(ballot, slot);
  if (!fresh && !(entry->second.value == value)) {
    violated("value", node,
             "two values under ballot " + to_string(ballot) + " at slot " +
                 std::to_string(slot.value()) + ": " + describe_value(entry->second.value) +
                 " and " + describe_value(value));
  }
}

void SafetyCheck::record_handed_over(NodeId node, const paxos::DurableRecord& record) {
  paxos::Ballot& promised = promised_[node];
  if (const auto* promise = std::get_if<paxos::PromiseRecord>(&record)) {
    if (promise->ballot < promised) {
      violated("promise", node,
               "promises " + to_string(promise->ballot) + " after " + to_string(promised));
    }
    promised = std::max(promised, promise->ballot);
  }
  if (const auto* accept = std::get_if<paxos::AcceptRecord>(&record)) {
    value_seen(node, accept->ballot, accept->slot, accept->value);
    if (accept->ballot < promised) {
      violated("promise", node,
               "accepts " + to_string(accept->ballot) + " at slot " +
                   std::to_string(accept->slot.value()) + " after it promised " +
                   to_string(promised));
    }
    promised = std::max(promised, accept->ballot);
  }
}

void SafetyCheck::record_durable(NodeId node, const paxos::DurableRecord& record) {
  if (const auto* accept = std::get_if<paxos::AcceptRecord>(&record)) {
    votes_[accept->slot][accept->ballot].accepted_by.insert(member(node));
  }
}

bool SafetyCheck::is_quorum(Epoch epoch, const Members& members) const {
  const auto* began = history_.epoch(epoch);
  if (began == nullptr) return false;
  const auto voters = std::count_if(members.begin(), members.end(), [&](const auto& each) {
    return began->membership.contains(each);
  });
  return static_cast<std::size_t>(voters) >= began->membership.quorum_size();
}

// Whether a quorum that promised the ballot accepted nothing at the slot below it, or the value is
// that of its highest acceptance. What was accepted in earlier epochs was void, or is in blocks.
bool SafetyCheck::may_propose(const paxos::Accept& accept) const {
  const auto election = promised_by_.find(accept.ballot);
  if (election == promised_by_.end()) return false;
  const Epoch epoch = accept.ballot.epoch;
  // The nodes whose highest acceptance at the slot is at or below the current ballot.
  Members nodes = election->second;
  const auto& ballots = votes_.at(accept.slot);
  for (auto vote = std::make_reverse_iterator(ballots.lower_bound(accept.ballot));
       vote != ballots.rend() && vote->first.epoch == epoch && is_quorum(epoch, nodes); ++vote) {
    const std::size_t before = nodes.size();
    Members below = nodes;
    for (const auto& node : vote->second.accepted_by) below.erase(node);
    if (below.size() < before && vote->second.value == accept.value) return true;
    nodes = std::move(below);
  }
  return is_quorum(epoch, nodes);
}

void SafetyCheck::check_vote(NodeId node, const paxos::Message& message,
                             const paxos::Ballot& ballot, Height synced, bool is_forged) {
  const auto* epoch = history_.epoch(ballot.epoch);
  // The history takes no block from such a node, so it lacks an epoch that this node applies first.
  if (epoch == nullptr && is_forged) return;
  if (epoch == nullptr || !epoch->membership.contains(member(node))) {
    violated("members", node, "votes, and is no voter of that epoch: " + describe(message));
  } else if (synced < epoch->began) {
    violated("members", node,
             "votes before the block that made it a voter is on its disk: " + describe(message));
  }
}

void SafetyCheck::message_leaves(NodeId from, const paxos::Message& message,
                                 const paxos::DurableState& durable, Slot trimmed, Height synced,
                                 bool is_forged) {
  if (const auto* promise = std::get_if<paxos::Promise>(&message)) {
    check_vote(from, message, promise->ballot, synced, is_forged);
    if (durable.promised < promise->ballot) {
      violated("durable", from, "sends a promise that is not in its log: " + describe(message));
    }
    promised_by_[promise->ballot].insert(member(from));
  } else if (const auto* prepare = std::get_if<paxos::Prepare>(&message)) {
    if (durable.promised < prepare->ballot || prepare->ballot.node != from) {
      violated("durable", from, "uses a ballot that is not in its log: " + describe(message));
    }
    check_vote(from, message, prepare->ballot, synced, is_forged);
    promised_by_[prepare->ballot].insert(member(from));
  } else if (const auto* accept = std::get_if<paxos::Accept>(&message)) {
    value_seen(from, accept->ballot, accept->slot, accept->value);
    if (durable.promised < accept->ballot || accept->ballot.node != from) {
      violated("durable", from, "uses a ballot that is not in its log: " + describe(message));
    }
    const auto change = changes_.find(accept->ballot);
    if (change != changes_.end() && accept->slot > change->second) {
      violated("members", from, "proposes above a membership change: " + describe(message));
    }
    if (!may_propose(*accept)) {
      violated("proposal", from,
               "proposes what no quorum leaves it to propose: " + describe(message));
    }
  } else if (const auto* accepted = std::get_if<paxos::Accepted>(&message)) {
    check_vote(from, message, accepted->ballot, synced, is_forged);
    const auto held = durable.accepted.find(accepted->slot);
    // A node may confirm an applied slot without a record. That slot is decided, so its value
    // cannot change (block_decided() checked the quorum).
    const bool applied = height_of(accepted->slot) < next_[from];
    const bool covered = accepted->slot <= trimmed || (held != durable.accepted.end() &&
                                                       held->second.ballot >= accepted->ballot);
    const auto slot = votes_.find(accepted->slot);
    const bool voted = slot != votes_.end() && slot->second.contains(accepted->ballot) &&
                       slot->second.at(accepted->ballot).accepted_by.contains(member(from));
    if (!applied && (!covered || !voted)) {
      violated("durable", from, "sends an acceptance that is not in its log: " + describe(message));
    }
  }
}

namespace {

// Whether `found` equals `expected` above slot `exact`, and is at least as new above slot `least`.
bool amounts_to(const paxos::DurableState& expected, const paxos::DurableState& found, Slot least,
                Slot exact) {
  if (found.promised != expected.promised) return false;
  const auto from = expected.accepted.upper_bound(least);
  const auto exact_from = expected.accepted.upper_bound(exact);
  for (auto entry = from; entry != exact_from; ++entry) {
    const auto other = found.accepted.find(entry->first);
    if (other == found.accepted.end() || other->second.ballot < entry->second.ballot) return false;
  }
  return std::equal(found.accepted.upper_bound(exact), found.accepted.end(), exact_from,
                    expected.accepted.end(), [](const auto& a, const auto& b) {
                      return a.first == b.first && a.second.ballot == b.second.ballot &&
                             a.second.value == b.second.value;
                    });
}

std::string in_short(const paxos::DurableState& state, Slot above) {
  std::string text = "promised " + to_string(state.promised) + ", accepted";
  for (auto entry = state.accepted.upper_bound(above); entry != state.accepted.end(); ++entry) {
    text += " " + std::to_string(entry->first.value()) + ":" + to_string(entry->second.ballot);
  }
  return text;
}

}  // namespace

void SafetyCheck::recovered(NodeId node, const Remembered& before, const engine::Recovered& found) {
  if (!before.unverified.empty()) {
    violated("damage", node,
             "a verification did not find what the start found: " + before.unverified);
  }
  const bool excused = before.log_lost || before.blocks_lost ||
                       (before.torn && found.repair_through > before.synced);
  if (!found.damage.empty() && !excused) {
    violated("damage", node, "reports intact data as damaged: " + found.damage);
  }
  const Height height = found.applied.height();
  const bool reported =
      !found.damage.empty() || before.log_lost || before.torn || before.looks_torn;
  if (height < before.synced && !(before.blocks_lost && reported)) {
    violated("regress", node,
             "finds blocks up to " + std::to_string(height.value()) + " of the " +
                 std::to_string(before.synced.value()) + " that were synced");
  }
  if (found.snapshot < before.snapshot) {
    violated("regress", node,
             "has lost the snapshot of height " + std::to_string(before.snapshot.value()));
  }
  if (before.log_lost) return;
  const Slot above = std::max(found.log_complete_above, slot_of(height));
  const Height durable = std::max({height, found.repair_through, before.synced});
  if (found.log_complete_above > slot_of(durable)) {
    violated("regress", node,
             "its log is complete above slot " + std::to_string(found.log_complete_above.value()) +
                 " only, and blocks stand for what was up to height " +
                 std::to_string(durable.value()));
  }
  paxos::DurableState expected = before.durable;
  // Each write survives completely or not at all, and only together with all writes before it.
  std::size_t kept = 0;
  const Slot exact = std::max(above, slot_of(before.decided));
  while (!amounts_to(expected, found.durable, above, exact)) {
    if (kept == before.pending.size()) {
      violated("regress", node,
               "its log says " + in_short(found.durable, above) + " where it was told of " +
                   in_short(before.durable, above) + " with " +
                   std::to_string(before.pending.size()) + " writes pending");
      return;
    }
    for (const auto& record : before.pending[kept].records) expected.replay(record);
    ++kept;
  }
}

bool SafetyCheck::is_chosen(const ledger::Block& block) const {
  const auto slot = votes_.find(slot_of(block.header.height));
  if (slot == votes_.end()) return false;
  return std::any_of(slot->second.begin(), slot->second.end(), [&](const auto& entry) {
    const Votes& votes = entry.second;
    if (!is_quorum(entry.first.epoch, votes.accepted_by)) return false;
    const auto batch = engine::decode_batch(votes.value);
    return batch.ok() && batch->ops == block.ops &&
           batch->commands.size() == block.header.op_count &&
           batch->proposal == block.header.proposal;
  });
}

void SafetyCheck::block_decided(NodeId node, const ledger::Block& block) {
  const Height height = block.header.height;
  const auto where = [&] {
    return "height " + std::to_string(height.value()) + " " + describe_block(block);
  };
  if (height != next_[node]) {
    violated(
        "chain", node,
        "decides " + where() + " but height " + std::to_string(next_[node].value()) + " is next");
    return;
  }
  next_[node] = height.next();
  if (height <= history_.height()) {
    if (history_.block(height).hash != block.hash) {
      violated("value", node,
               "decides " + where() + " where " + describe_block(history_.block(height)) +
                   " was decided before");
    }
    return;
  }
  // Node chains have no gaps, so the first node to decide a height knows all heights below it.
  if (height != history_.height().next()) {
    violated("chain", node, "decides " + where() + " above a height that was not decided");
    return;
  }
  const Digest previous =
      height == Height(1) ? genesis_ : history_.block(Height(height.value() - 1)).hash;
  if (block.header.previous != previous) violated("chain", node, where() + " does not link");
  if (!is_chosen(block)) {
    violated("chosen", node, "decides " + where() + " without a quorum that accepted it durably");
  }
  const std::string complaint = history_.append(block);
  if (complaint.empty()) return;
  const std::size_t colon = complaint.find(": ");
  violated(complaint.substr(0, colon), node, complaint.substr(colon + 2));
}

void SafetyCheck::block_read(NodeId node, Height height, const SharedBytes& bytes) {
  if (height > history_.height()) return;  // its own blocks tell more of that
  if (ledger::encode_block(history_.block(height)) == bytes.view()) return;
  violated("damage", node,
           "reads a block that is not what was decided at height " +
               std::to_string(height.value()) + ", and does not notice");
}

void SafetyCheck::head_seen(NodeId node, const paxos::Head& head) {
  if (head.height.next() != next_[node]) {
    violated("chain", node,
             "says height " + std::to_string(head.height.value()) +
                 " but has handed out blocks to " + std::to_string(next_[node].value() - 1));
  } else if (head.height > Height(0) && head.height <= history_.height() &&
             history_.block(head.height).hash != head.hash) {
    violated("chain", node, "has another head at height " + std::to_string(head.height.value()));
  }
}

void SafetyCheck::result_given(NodeId node, SessionId session, Sequence sequence,
                               const kv::CommandResult& result) {
  const bool definite = result.code == ErrorCode::ok || result.code == ErrorCode::not_found ||
                        result.code == ErrorCode::compare_failed;
  if (!definite) return;
  const std::string which = "session " + std::to_string(session.value()) + " sequence " +
                            std::to_string(sequence.value());
  if (history_.outcome(session, sequence) == nullptr) {
    violated("exactly-once", node, "answers " + which + " though no block holds it");
  } else if (sequence != Sequence(0) && history_.outcome(session, sequence, result) == nullptr) {
    violated("exactly-once", node, "gives " + which + " a result that it did not come to");
  }
}

void SafetyCheck::read_answered(NodeId node, const std::string& key, Height height,
                                const kv::CommandResult& result) {
  if (result.code != ErrorCode::ok && result.code != ErrorCode::not_found) return;
  const KeyVersion version = history_.at(key, height);
  const bool found = result.code == ErrorCode::ok;
  const bool equal = found ? version.value && *version.value == result.value.view() &&
                                 version.revision == result.revision
                           : !version.value;
  if (height > history_.height() || !equal) {
    violated("read", node,
             "reads " + key + "=" + (found ? std::string(result.value.view()) : "nothing") +
                 " at height " + std::to_string(height.value()) + " where it is " +
                 version.value.value_or("nothing"));
  }
}

void SafetyCheck::view_answered(NodeId node, const engine::View& view,
                                const kv::CommandResult& result) {
  const std::string revision = std::to_string(result.revision.value());
  if (result.code == ErrorCode::bad_request)
    violated("read", node, "takes a revision that was seen for a future one");
  if (result.code != ErrorCode::ok) return;
  if (view.revision.value_or(result.revision) != result.revision ||
      !history_.explains_view(view.transaction.view(), result.revision, result.value.view())) {
    violated("read", node,
             "finds something else at revision " + revision + " than the model holds");
  }
}

void SafetyCheck::poll_answered(NodeId node, const kv::ChangeQuery& query, Revision floor,
                                const engine::Reply& reply) {
  const auto* const page = std::get_if<kv::ChangePage>(&reply.what);
  if (page == nullptr) {
    if (std::get<kv::CommandResult>(reply.what).code != ErrorCode::bad_request) return;
    return violated("watch", node, "takes a revision that was seen for a future one");
  }
  if (!query.from && page->next.revision <= floor)
    violated("watch", node, "begins a watch in the past");
  const std::string wrong = compare_page(history_.model(), query, *page);
  if (!wrong.empty()) violated("watch", node, wrong);
}

void SafetyCheck::scan_answered(NodeId node, const std::string& prefix, const std::string& after,
                                std::size_t count_max, Height height, const kv::ScanPage& page) {
  std::vector<std::pair<std::string, std::string>> expected;
  for (const auto& [key, versions] : history_.versions()) {
    if (!key.starts_with(prefix) || key <= after) continue;
    const KeyVersion version = history_.at(key, height);
    if (version.value) expected.emplace_back(key, *version.value);
  }
  const bool whole = page.items.size() == expected.size();
  bool equal =
      page.items.size() <= expected.size() && page.items.size() <= count_max && page.more == !whole;
  for (std::size_t i = 0; equal && i < page.items.size(); ++i) {
    equal = page.items[i].key.view() == expected[i].first &&
            page.items[i].value.view() == expected[i].second;
  }
  if (!equal) {
    violated("read", node,
             "scans " + prefix + " at height " + std::to_string(height.value()) +
                 " and finds something else than the history holds");
  }
}

}  // namespace paxledger::sim
