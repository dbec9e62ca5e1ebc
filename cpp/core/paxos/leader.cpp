#include "core/paxos/leader.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "core/paxos/back_off.hpp"

namespace paxledger::paxos {

Leader::Leader(Ballot ballot, Slot first, std::map<Slot, AcceptedValue> recovered,
               std::optional<Slot> last)
    : ballot_(ballot),
      next_slot_(first),
      recovered_values_(std::move(recovered)),
      last_slot_(last) {
  recovered_values_.erase(recovered_values_.begin(), recovered_values_.lower_bound(first));
  if (last) recovered_values_.erase(recovered_values_.upper_bound(*last), recovered_values_.end());
  barrier_ = recovered_values_.empty() ? first : recovered_values_.rbegin()->first.next();
}

std::optional<Value> Leader::take_recovered() {
  auto found = recovered_values_.extract(next_slot_);
  if (found.empty()) return std::nullopt;
  return std::move(found.mapped().value);
}

Slot Leader::propose(Value value, Instant now) {
  invariant(recovered_values_.empty() || recovered_values_.begin()->first > next_slot_,
            "a recovered value is proposed at its own slot");
  invariant(!is_ended(), "nothing is proposed above a membership change");
  const Slot slot = next_slot_;
  next_slot_ = next_slot_.next();
  window_bytes_ += value.size();
  if (!sample_ || value.size() > sample_->bytes) sample_ = Sample{slot, value.size(), now, {}};
  window_.emplace(slot, Open{slot, std::move(value), {}, false, now, {}});
  return slot;
}

void Leader::on_accepted(NodeId voter, Slot slot, const Membership& membership, Instant now) {
  Silence& silence = silences_[voter];
  silence.since = now;
  silence.resends = 0;
  if (slot == silence.resent) silence.is_answered = true;
  silence.highest = std::max(silence.highest, slot);
  if (sample_ && sample_->slot == slot) sample_->answered.insert(voter);
  const auto found = window_.find(slot);
  if (found == window_.end()) return;
  auto& open = found->second;
  const bool is_new = open.votes.insert(voter).second;
  if (is_new && found == window_.begin()) progressed_at_ = now;
  // Paxos Made Simple §2.3: a value is chosen once a majority of the acceptors accepted it.
  if (membership.is_quorum(open.votes)) open.chosen = true;
}

std::optional<Leader::Chosen> Leader::take_chosen() {
  if (window_.empty() || !window_.begin()->second.chosen) return std::nullopt;
  auto node = window_.extract(window_.begin());
  window_bytes_ -= node.mapped().value.size();
  return Chosen{node.key(), std::move(node.mapped().value)};
}

std::vector<Slot> Leader::take_unanswered(NodeId peer, Duration interval, std::size_t bytes_max,
                                          Instant now, Instant cleared_before) {
  auto& [since, resends, resent, is_answered, highest] = silences_[peer];
  const bool is_silent = is_answered || now - since >= interval * (1 << resends);
  std::vector<Slot> slots;
  std::size_t bytes = 0;
  for (auto& [slot, open] : window_) {
    if (open.chosen || open.votes.contains(peer)) continue;
    const Copy copy = open.copy_for(peer);
    const Duration age = now - copy.sent_at;
    const bool is_overtaken = highest >= copy.next_slot && age >= back_off(interval, copy.resends);
    const bool is_overdue = is_silent && age >= interval && copy.sent_at < cleared_before;
    if (!is_overtaken && !is_overdue) continue;
    bytes += open.value.size();
    if (!slots.empty() && bytes > bytes_max) break;
    slots.push_back(slot);
    open.resent[peer] = {now, next_slot_, copy.resends + 1};
  }
  if (!slots.empty()) {
    since = now;
    resends = std::min(resends + 1, 2);
    resent = slots.back();
  }
  is_answered = false;
  return slots;
}

Slot Leader::highest_answered(NodeId peer) const {
  const auto silence = silences_.find(peer);
  return silence == silences_.end() ? Slot(0) : silence->second.highest;
}

Duration Leader::stalled_for(Instant now) const {
  if (window_.empty()) return Duration::zero();
  return now - std::max(progressed_at_, window_.begin()->second.proposed_at);
}

std::optional<Leader::Sample> Leader::take_sample(Duration age, Instant now) {
  if (!sample_ || now - sample_->proposed_at < age) return std::nullopt;
  return std::exchange(sample_, std::nullopt);
}

}  // namespace paxledger::paxos
