// The leader: phase 2 for a window of slots.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/ids.hpp"
#include "base/state_hasher.hpp"
#include "base/time.hpp"
#include "core/paxos/ballot.hpp"
#include "core/paxos/hash_messages.hpp"
#include "core/paxos/membership.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::paxos {

// Invariants:
//  1. Never two values under one (ballot, slot): propose() gives each slot one value, once.
//  2. window() holds every proposed slot that take_chosen() has not returned yet.
//  3. A slot leaves the window in slot order, and only after a quorum accepted its value.
//  4. A value that phase 1 recovered is proposed at its own slot. The slots without one below the
//     highest one, and barrier() above it, get no-ops.
//  5. A membership change ends a leadership: nothing is proposed above it.
class Leader {
 public:
  // The newest Accept of a slot that went to one peer.
  struct Copy {
    Instant sent_at;
    Slot next_slot;  // If the peer answers this slot or a higher one first, the copy was lost.
    int resends = 0;

    friend void hash_into(StateHasher& hasher, const Copy& copy) {
      const auto& [was_sent, its_next_slot, its_resends] = copy;
      hasher.add(was_sent, its_next_slot, its_resends);
    }
  };
  // A slot of the window.
  struct Open {
    Slot slot;
    Value value;
    std::set<NodeId> votes;
    bool chosen = false;  // by a quorum; waits for the slots before it
    Instant proposed_at;
    std::map<NodeId, Copy> resent;

    [[nodiscard]] Copy copy_for(NodeId peer) const {
      const auto copy = resent.find(peer);
      return copy == resent.end() ? Copy{proposed_at, slot.next()} : copy->second;
    }
    friend void hash_into(StateHasher& hasher, const Open& open) {
      const auto& [its_slot, its_value, its_votes, is_chosen, was_proposed, was_resent] = open;
      hasher.add(its_value, its_votes, is_chosen, was_proposed, was_resent);
    }
  };

  // `first` is the first slot to propose at: the one after the last applied. `recovered`: for each
  // slot the value of the highest ballot that phase 1 found. `last`: the slot of a membership
  // change among them.
  Leader(Ballot ballot, Slot first, std::map<Slot, AcceptedValue> recovered = {},
         std::optional<Slot> last = {});

  [[nodiscard]] Ballot ballot() const { return ballot_; }
  [[nodiscard]] Slot next_slot() const { return next_slot_; }
  [[nodiscard]] const std::map<Slot, Open>& window() const { return window_; }
  [[nodiscard]] std::size_t window_bytes() const { return window_bytes_; }

  // The slot after the last recovered value, which gets a no-op. Once it is applied, so is every
  // value that was chosen under earlier leaders. Reads wait for that, and commands get the slots
  // above.
  [[nodiscard]] Slot barrier() const { return barrier_; }
  [[nodiscard]] bool is_past_barrier() const { return next_slot_ > barrier_; }
  // The value to propose at next_slot(), if phase 1 found one.
  std::optional<Value> take_recovered();

  // Gives the next slot to `value`. Precondition: !is_ended().
  Slot propose(Value value, Instant now);
  // The next value is a membership change.
  void end_with_next() { last_slot_ = next_slot_; }
  // A membership change was proposed, or is to be.
  [[nodiscard]] bool is_ending() const { return last_slot_.has_value(); }
  // A membership change was proposed.
  [[nodiscard]] bool is_ended() const { return last_slot_ && next_slot_ > *last_slot_; }

  // `voter` has durably accepted `slot` under this leader's ballot.
  void on_accepted(NodeId voter, Slot slot, const Membership& membership, Instant now);

  // The value of the oldest slot of the window, once it is chosen; the slot leaves the window.
  struct Chosen {
    Slot slot;
    Value value;
  };
  std::optional<Chosen> take_chosen();

  // The slots to send to `peer` again: the oldest that count as lost, about `bytes_max` bytes but
  // at least one. A slot counts as lost no sooner than `interval` after it was sent, and then:
  //  - if the peer has answered a slot that was sent later. Answers to other slots never postpone
  //    this.
  //  - if it was sent before `cleared_before`, so that it is no longer on its way, and the peer has
  //    been silent for `interval`. Once the peer has answered these slots, the next ones follow at
  //    once. If it stays silent, the same slots follow after two, then every four intervals.
  // So a peer that is slow, and answers in order, gets no copies.
  std::vector<Slot> take_unanswered(NodeId peer, Duration interval, std::size_t bytes_max,
                                    Instant now, Instant cleared_before = Instant::never());
  // The highest slot that `peer` has accepted under this ballot.
  [[nodiscard]] Slot highest_answered(NodeId peer) const;

  // How long the oldest slot of the window has got no vote, nor a call of on_progress().
  [[nodiscard]] Duration stalled_for(Instant now) const;
  void on_progress(Instant now) { progressed_at_ = now; }

  // The largest of the recent proposals, and who has answered it, also after it was chosen.
  struct Sample {
    Slot slot;
    std::size_t bytes = 0;
    Instant proposed_at;
    std::set<NodeId> answered;
  };
  // Returns the sample once it is `age` old. The next proposal then begins a new one.
  std::optional<Sample> take_sample(Duration age, Instant now);

  void hash_into(StateHasher& hasher) const {
    // The progress and the sample only lead to tests of links, which no exploration has.
    const auto& [time, ballot, next_slot, window, window_bytes, silences, recovered, barrier,
                 last_slot, progressed_at, sample] = *this;
    hasher.add(time.count(), ballot, next_slot, window, window_bytes, silences, recovered, barrier,
               last_slot);
  }

  Duration led_for{0};  // since barrier() was applied; see core/ledger/cluster_clock.hpp

 private:
  struct Silence {
    Instant since;             // the last answer, or the last time that something was sent again
    int resends = 0;           // since the last answer
    Slot resent;               // the newest slot that was sent again
    bool is_answered = false;  // the peer has answered `resent`: send the next ones at once
    Slot highest;              // that the peer has answered

    friend void hash_into(StateHasher& hasher, const Silence& silence) {
      const auto& [its_since, its_resends, its_resent, its_is_answered, its_highest] = silence;
      hasher.add(its_since, its_resends, its_resent, its_is_answered, its_highest);
    }
  };

  Ballot ballot_;
  Slot next_slot_;
  std::map<Slot, Open> window_;
  std::size_t window_bytes_ = 0;
  std::map<NodeId, Silence> silences_;
  std::map<Slot, AcceptedValue> recovered_values_;  // not proposed yet
  Slot barrier_;
  std::optional<Slot> last_slot_;
  Instant progressed_at_;
  std::optional<Sample> sample_;
};

}  // namespace paxledger::paxos
