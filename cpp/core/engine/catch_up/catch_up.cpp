#include "core/engine/catch_up/catch_up.hpp"

#include <algorithm>
#include <vector>

namespace paxledger::engine {
namespace {

// A peer that never answers would otherwise get every second fetch, each of which costs a timeout.
constexpr int kAvoidedTimeouts = 8;

std::vector<NodeId> peers_ahead(const paxos::Election& election, Height own, Instant now) {
  std::vector<NodeId> ahead;
  for (const auto& [node, peer] : election.peers()) {
    if (election.is_closed(node)) continue;
    if (election.hears(node, now) && peer.last.head.height > own) ahead.push_back(node);
  }
  return ahead;
}

// Returns 0 if the node follows nobody.
Height head_of_leader(const paxos::Election& election) {
  const auto leader = election.peers().find(election.leader());
  return leader == election.peers().end() ? Height(0) : leader->second.last.head.height;
}

}  // namespace

bool CatchUp::holds_up_leader(const paxos::Election& election, Height head) const {
  return head > Height(0) && head_of_leader(election) == head && skipped_ > slot_of(head);
}

bool CatchUp::may_begin(const paxos::Election& election, Instant now) const {
  if (now - started_at_ >= answer_timeout_) return true;
  return std::all_of(election.peers().begin(), election.peers().end(),
                     [](const auto& peer) { return peer.second.last.head.height > Height(0); });
}

std::optional<NodeId> CatchUp::pick(const paxos::Election& election, const Links& links, Height own,
                                    Instant now, bool urgent) {
  if (fetch_ && election.is_closed(fetch_->peer)) fetch_.reset();
  bool is_repeated = fetch_ && !fetch_->useless;
  if (fetch_ && !fetch_->useless && links.may_bring_answer(fetch_->peer, fetch_->sent_at, now)) {
    const bool is_slow = now - fetch_->sent_at >= answer_timeout_;
    const bool can_turn = fetch_->peer != election.leader() && head_of_leader(election) > own;
    if (!is_slow || !can_turn || !holds_up_leader(election, fetch_->leader_head)) {
      return std::nullopt;
    }
    turned_at_ = fetch_->leader_head;
    was_slow_ = is_repeated = false;
    fetch_.reset();
  }
  if (fetch_) {
    const Duration timeout = answer_timeout_ / (was_slow_ || fetch_->is_repeated ? 1 : 2);
    const Duration wait = fetch_->useless ? retry_interval_ : timeout;
    if (now - fetch_->sent_at < wait) return std::nullopt;
    if (!fetch_->useless) avoided_until_[fetch_->peer] = now + kAvoidedTimeouts * answer_timeout_;
    fetch_.reset();
  }
  if (!urgent && now - progressed_at_ < retry_interval_) return std::nullopt;
  if (now < rests_until_ || !may_begin(election, now)) return std::nullopt;
  std::vector<NodeId> ahead = peers_ahead(election, own, now);
  const auto is_avoided = [&](NodeId peer) { return now < avoided_until_[peer]; };
  if (!std::ranges::all_of(ahead, is_avoided)) std::erase_if(ahead, is_avoided);
  if (turned_at_ && (was_slow_ || !holds_up_leader(election, *turned_at_))) turned_at_.reset();
  if (turned_at_ && std::ranges::count(ahead, election.leader()) > 0) ahead = {election.leader()};
  if (ahead.size() > 1 && last_asked_) std::erase(ahead, *last_asked_);
  if (ahead.empty()) return std::nullopt;
  const NodeId peer = ahead[prng_.below(ahead.size())];
  fetch_ = Fetch{peer, own.next(), now, false, is_repeated, head_of_leader(election)};
  last_asked_ = peer;
  return peer;
}

std::optional<NodeId> CatchUp::pick_instead_of(NodeId pruned, const paxos::Election& election,
                                               Height own, Instant now) {
  constexpr int kTriesMax = 3;
  tried_[pruned] = kTriesMax;
  for (const NodeId peer : peers_ahead(election, own, now)) {
    if (tried_[peer] == kTriesMax) continue;
    ++tried_[peer];
    fetch_ = Fetch{peer, own.next(), now};
    return last_asked_ = peer;
  }
  return std::nullopt;
}

void CatchUp::hash_into(StateHasher& hasher) const {
  // Skipped slots and the turn to the leader matter only on busy links, tried peers after pruning,
  // and the rest after damage. No exploration has those. Slow and repeated fetches only differ in
  // their timeout, and an avoided peer has the same blocks as the one that is asked in its place.
  const auto& [retry_interval, answer_timeout, prng, started_at, progressed_at, fetch, was_slow,
               last_asked, skipped, tried, rests_until, avoided_until, turned_at] = *this;
  hasher.add(retry_interval.count(), answer_timeout.count(), prng, started_at, progressed_at,
             last_asked);
  hasher.add(fetch.has_value());
  if (fetch) {
    const auto& [peer, first, sent_at, useless, is_repeated, leader_head] = *fetch;
    hasher.add(peer, first, sent_at, useless);
  }
}

}  // namespace paxledger::engine
