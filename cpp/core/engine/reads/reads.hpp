// Linearizable reads without a log entry: the read index (Raft thesis §6.4).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/state_hasher.hpp"
#include "base/time.hpp"
#include "core/engine/io.hpp"
#include "core/engine/reads/fast_majority.hpp"
#include "core/engine/writes/batch_wait.hpp"
#include "core/engine/writes/requests.hpp"
#include "core/paxos/membership.hpp"

namespace paxledger::engine {

// A client of this node that reads, or a peer that needs a read index.
struct Reader {
  std::variant<ClientRead, RemoteOrigin> who;
  Instant expires;
  void hash_into(StateHasher& hasher) const;
};

// A round is a probe by the leader, or a question to it. It serves all readers that waited when it
// began. Later readers wait until it ends, so usually one round runs at a time.
//
// A round without an answer after the resend interval is late. Its messages may be lost, or the
// other nodes may be far away, so it stays open. If readers wait, the next round begins beside it;
// otherwise its messages are sent again. The answer to a round also ends all earlier ones.
//
// Invariants:
//  1. A read uses an index of a round that began after the read arrived: so it is linearizable.
//  2. After each step, a round is a probe if and only if this node leads.
//  3. Rounds without readers end when another begins, so the rounds are bounded as the readers are.
class Reads {
 public:
  // `first_round` is random, so that a late reply to a round of an earlier start matches none here.
  Reads(const Settings& settings, std::uint64_t first_round)
      : limits_(settings.limits),
        resend_interval_(settings.timing.resend_interval),
        next_round_(first_round),
        wait_(settings.timing.batch_wait_max),
        fastest_(settings.timing) {}

  [[nodiscard]] bool is_full() const { return size() >= limits_.pending_requests_max; }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] std::size_t size() const { return size_; }

  void add(Reader reader);

  struct Round {
    std::uint64_t id = 0;
    bool is_probe = false;  // by this node as leader; else a question to `asked`
    NodeId asked;
    Slot index;  // probe: the newest slot that was applied when it began
    Instant sent_at;
    // If a probe went only to the fastest majority, the other voters get it at this time.
    Instant widens_at = Instant::never();
    std::set<NodeId> votes;
    std::vector<Reader> readers;
  };
  // Precondition: a round is open.
  [[nodiscard]] const Round& newest_round() const { return rounds_.back(); }
  [[nodiscard]] bool is_late(Instant now) const {
    return !rounds_.empty() && now - rounds_.back().sent_at >= resend_interval_;
  }
  // Call it in every step. Abandons rounds that began in another role.
  [[nodiscard]] bool needs_round(bool leads, Instant now);
  // All waiting reads share one round of messages, so a round waits for more reads, as a batch
  // does. If one of these returns true, begin it. Precondition: needs_round().
  [[nodiscard]] bool is_due(Instant now);
  [[nodiscard]] bool may_ask(Instant now) { return now >= ask_again_at_ && is_due(now); }
  const Round& begin_probe(Slot index, Instant now);
  const Round& begin_question(NodeId asked, Instant now) {
    return begin({.asked = asked, .sent_at = now});
  }

  // Returns whether the newest probe is meant for this voter, and lacks its answer.
  [[nodiscard]] bool awaits(NodeId voter) const;
  // Makes a probe that is late one for all voters. Returns whether it did.
  [[nodiscard]] bool widen_if_late(Instant now);
  // Returns whether the messages of the newest round must be sent again now, and notes that time.
  [[nodiscard]] bool take_resend(Instant now);
  // Counts an acknowledgement for its probe and for all earlier ones. Returns the newest probe that
  // a quorum has confirmed, or null.
  const Round* on_ack(std::uint64_t id, NodeId from, const paxos::Membership& membership);
  [[nodiscard]] bool is_open_question(std::uint64_t id, NodeId asked) const;

  // The round succeeded: its reads and those of earlier rounds run once `index` is applied. Returns
  // the peers, which need only the index. Precondition: the round is open.
  std::vector<RemoteOrigin> finish_round(std::uint64_t id, Slot index, Instant now);
  // All open rounds have failed; their readers wait for another one.
  void abandon_rounds();
  void ask_again_at(Instant when) {
    abandon_rounds();
    ask_again_at_ = when;
  }

  // Readers whose index is applied.
  std::vector<ClientRead> take_ready(Slot applied);
  // No reader expires before this; never() if there is none. May be too early, because readers that
  // were answered still count until take_expired().
  [[nodiscard]] Instant next_expiry() const {
    return empty() ? Instant::never() : no_expiry_before_;
  }
  std::vector<Reader> take_expired(Instant now);
  [[nodiscard]] Instant next_deadline() const {
    const Instant widens_at = rounds_.empty() ? Instant::never() : rounds_.back().widens_at;
    return std::min({begins_at_, next_expiry(), widens_at});
  }

  void describe(std::vector<QueuedItem>& items, std::size_t count_max) const;

  void hash_into(StateHasher& hasher) const;

 private:
  const Round& begin(Round round);

  Limits limits_;
  Duration resend_interval_;
  std::uint64_t next_round_;
  std::vector<Reader> waiting_;
  std::vector<Round> rounds_;                    // the open ones, oldest first
  std::map<Slot, std::vector<Reader>> indexed_;  // by the slot whose application they wait for
  std::size_t size_ = 0;                         // of all readers
  Instant no_expiry_before_ = Instant::never();
  BatchWait wait_;
  FastMajority fastest_;
  Instant begins_at_ = Instant::never();  // of a round that waits for more reads
  Instant ask_again_at_;                  // no question before
};

}  // namespace paxledger::engine
