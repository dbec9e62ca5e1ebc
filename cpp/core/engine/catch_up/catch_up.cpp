#include "core/engine/catch_up/catch_up.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace paxledger::engine {
namespace {

// A peer that never answers would otherwise get every second fetch, each of which costs a timeout.
constexpr int kAvoidedTimeouts = 8;
constexpr int kSlowerMax = 8;

std::vector<NodeId> peers_ahead(const paxos::Election& election, Height own, Instant now) {
  std::vector<NodeId> ahead;
  for (const auto& [node, peer] : election.peers()) {
    if (election.is_closed(node)) continue;
    if (election.hears(node, now) && peer.last.head.height > own) ahead.push_back(node);
  }
  return ahead;
}

}  // namespace

bool CatchUp::may_begin(const paxos::Election& election, Instant now) const {
  if (now - started_at_ >= answer_timeout_) return true;
  return std::all_of(election.peers().begin(), election.peers().end(),
                     [](const auto& peer) { return peer.second.last.head.height > Height(0); });
}

Duration CatchUp::answer_time_max(const paxos::Election& election, Height own, Instant now) {
  Height highest;
  Duration fastest = Duration::max();
  for (const NodeId peer : peers_ahead(election, own, now)) {
    highest = std::max(highest, election.peers().at(peer).last.head.height);
    const auto time = answer_times_.find(peer);
    if (time != answer_times_.end()) fastest = std::min(fastest, time->second);
  }
  if (std::exchange(highest_head_, highest) != highest) highest_head_since_ = now;
  const bool stands_still = now - highest_head_since_ >= 2 * answer_timeout_;
  const bool is_awaited = stands_still && skipped_ > slot_of(highest);
  if (!is_awaited || fastest == Duration::max()) return Duration::max();
  return std::max(kSlowerMax * fastest, retry_interval_);
}

void CatchUp::leave_out_bad_links(std::vector<NodeId>& peers, Duration time_max,
                                  Instant now) const {
  const auto is_avoided = [&](NodeId peer) {
    return avoided_until_.contains(peer) && now < avoided_until_.at(peer);
  };
  if (!std::ranges::all_of(peers, is_avoided)) std::erase_if(peers, is_avoided);
  const auto is_slow = [&](NodeId peer) {
    return answer_times_.contains(peer) && answer_times_.at(peer) > time_max;
  };
  if (!std::ranges::all_of(peers, is_slow)) std::erase_if(peers, is_slow);
}

std::optional<NodeId> CatchUp::pick(const paxos::Election& election, const Links& links, Height own,
                                    Instant now, bool urgent) {
  if (fetch_ && election.is_closed(fetch_->peer)) fetch_.reset();
  const bool is_repeated = fetch_ && !fetch_->useless;
  const Duration time_max = answer_time_max(election, own, now);
  if (fetch_) {
    if (!fetch_->useless && now - fetch_->sent_at <= time_max &&
        links.may_bring_answer(fetch_->peer, fetch_->sent_at, now)) {
      return std::nullopt;
    }
    const Duration timeout = answer_timeout_ / (was_slow_ || fetch_->is_repeated ? 1 : 2);
    const Duration wait = fetch_->useless ? retry_interval_ : timeout;
    if (now - fetch_->sent_at < wait) return std::nullopt;
    if (!fetch_->useless) avoided_until_[fetch_->peer] = now + kAvoidedTimeouts * answer_timeout_;
    answer_times_.erase(fetch_->peer);
    fetch_.reset();
  }
  if (!urgent && now - progressed_at_ < retry_interval_) return std::nullopt;
  if (now < rests_until_ || !may_begin(election, now)) return std::nullopt;
  std::vector<NodeId> ahead = peers_ahead(election, own, now);
  leave_out_bad_links(ahead, time_max, now);
  if (ahead.size() > 1 && last_asked_) std::erase(ahead, *last_asked_);
  if (ahead.empty()) return std::nullopt;
  const NodeId peer = ahead[prng_.below(ahead.size())];
  fetch_ = Fetch{peer, own.next(), now, false, is_repeated};
  last_asked_ = peer;
  return peer;
}

std::optional<NodeId> CatchUp::pick_instead_of(NodeId pruned, const paxos::Election& election,
                                               Height own, Instant now) {
  constexpr int kTriesMax = 3;
  tried_[pruned] = kTriesMax;
  std::vector<NodeId> others = peers_ahead(election, own, now);
  std::erase_if(others, [&](NodeId peer) { return tried_[peer] == kTriesMax; });
  leave_out_bad_links(others, answer_time_max(election, own, now), now);
  if (others.empty()) return std::nullopt;
  const NodeId peer = others.front();
  ++tried_[peer];
  fetch_ = Fetch{peer, own.next(), now};
  return last_asked_ = peer;
}

void CatchUp::hash_into(StateHasher& hasher) const {
  // Skipped slots, and so the times of answers, matter only on busy links, tried peers after
  // pruning, and the rest after damage. No exploration has those. Slow and repeated fetches only
  // differ in their timeout, and an avoided peer has the same blocks as the one that is asked in
  // its place.
  const auto& [retry_interval, answer_timeout, prng, started_at, progressed_at, fetch, was_slow,
               last_asked, skipped, tried, rests_until, avoided_until, answer_times, highest_head,
               highest_head_since] = *this;
  hasher.add(retry_interval.count(), answer_timeout.count(), prng, started_at, progressed_at,
             last_asked);
  hasher.add(fetch.has_value());
  if (fetch) {
    const auto& [peer, first, sent_at, useless, is_repeated] = *fetch;
    hasher.add(peer, first, sent_at, useless);
  }
}

}  // namespace paxledger::engine
