// Fetching blocks that this node missed.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/state_hasher.hpp"
#include "base/time.hpp"
#include "core/engine/consensus/links.hpp"
#include "core/paxos/election.hpp"

namespace paxledger::engine {

// Decides when to fetch and from which peer. There is one fetch at a time. If a peer does not
// answer, or its answer does not help, the next fetch goes to another one.
//
// An answer is overdue after half of `answer_timeout`, and after all of it if the last one was slow
// or lost. So a single loss costs little, and distant or slow peers are not asked twice.
//
// The peers take turns, to share the work. But while the cluster waits for this node's vote, a slow
// link must not set the pace. The node then leaves out peers that are far slower than the fastest.
class CatchUp {
 public:
  CatchUp(Duration retry_interval, Duration answer_timeout, Seed seed, Instant now)
      : retry_interval_(retry_interval),
        answer_timeout_(answer_timeout),
        prng_(seed),
        started_at_(now) {}

  // The node's own height moved.
  void on_progress(Instant now) {
    progressed_at_ = now;
    tried_.clear();
  }

  // The node's own disk supplied blocks, and may have more: fetch nothing for a while.
  void on_own_blocks(Instant now) { rests_until_ = now + answer_timeout_; }
  // An Accept for this slot has arrived, and the node did not take it.
  void on_skipped(Slot slot) { skipped_ = std::max(skipped_, slot); }
  [[nodiscard]] Slot skipped() const { return skipped_; }

  struct Fetch {
    NodeId peer;
    Height first;  // the first block that was asked for
    Instant sent_at;
    bool useless = false;      // the answer did not bring the node further
    bool is_repeated = false;  // the fetch before it has had no answer
  };
  [[nodiscard]] const std::optional<Fetch>& fetch() const { return fetch_; }

  // Whether blocks of peers may be applied: every peer has reported its head, or had the time to.
  // Blocks are compared with these heads before they are applied (HistoryVotes::may_apply()).
  [[nodiscard]] bool may_begin(const paxos::Election& election, Instant now) const;

  // The peer to send FetchBlocks to, if one is ahead and this node made no progress for a while.
  // `urgent`: without waiting.
  std::optional<NodeId> pick(const paxos::Election& election, const Links& links, Height own,
                             Instant now, bool urgent);
  // `pruned` lacks the next block. Returns another peer to ask at once, unless all lack it too, or
  // have been asked several times without an answer.
  std::optional<NodeId> pick_instead_of(NodeId pruned, const paxos::Election& election, Height own,
                                        Instant now);
  // Blocks from `first` on came from `from`, and the node is at height `own` now. Returns whether
  // the fetch has ended, so that the next one may start. The late answer of a peer that was asked
  // for the same blocks ends it too. Answers to older questions do not, and a useless answer only
  // after a while: otherwise each copy would cause a new fetch, without end.
  bool on_blocks(NodeId from, Height first, Height own) {
    if (!fetch_ || fetch_->first != first) return false;
    if (own < first) {
      if (fetch_->peer == from) fetch_->useless = true;
      return false;
    }
    if (fetch_->peer == from) answer_times_[from] = progressed_at_ - fetch_->sent_at;
    was_slow_ = fetch_->is_repeated || progressed_at_ - fetch_->sent_at > answer_timeout_ / 4;
    fetch_.reset();
    return true;
  }

  void hash_into(StateHasher& hasher) const;

 private:
  // Returns how long an answer may take. There is a limit only while the cluster waits for this
  // node: no head has moved for a while, and the node has skipped a proposal above them all.
  Duration answer_time_max(const paxos::Election& election, Height own, Instant now);
  // Removes the peers whose last answer was lost or too slow, unless no other would remain.
  void leave_out_bad_links(std::vector<NodeId>& peers, Duration time_max, Instant now) const;

  Duration retry_interval_;
  Duration answer_timeout_;
  Prng prng_;
  Instant started_at_;
  Instant progressed_at_;
  std::optional<Fetch> fetch_;
  bool was_slow_ = false;             // the last answer
  std::optional<NodeId> last_asked_;  // the next fetch goes to another peer, if there is one
  Slot skipped_;
  std::map<NodeId, int> tried_;  // how often pick_instead_of() has named each, for the next block
  Instant rests_until_;
  std::map<NodeId, Instant> avoided_until_;  // after a fetch without an answer, if others are ahead
  std::map<NodeId, Duration> answer_times_;  // of each peer's last fetch, unless that has failed
  Height highest_head_;
  Instant highest_head_since_;
};

}  // namespace paxledger::engine
