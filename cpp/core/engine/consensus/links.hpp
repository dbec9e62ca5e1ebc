// What a replica knows about data that is still on its way over slow links.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "core/engine/io.hpp"
#include "core/engine/settings.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::engine {

// Timeouts assume that a message arrives at once, or never. A large one on a slow link does
// neither, and a second copy would only delay it (docs/decisions/0032). So nothing is sent again
// while it may be on its way. Data that was sent later must not keep that excuse alive.
//
// Invariants:
//  1. A link counts as busy for a resend interval after the last LinkBusy, and data counts as on
//     its way for as long after its arrival. That leaves time for the answer.
//  2. A busy link delays the repetition of a request or an answer by at most 150 election timeouts.
class Links {
 public:
  explicit Links(const Timing& timing)
      : busy_for_(timing.resend_interval), max_wait_(150 * timing.election_timeout) {}

  void on_busy(const LinkBusy& busy, Instant now);

  // --- sending ---

  [[nodiscard]] bool is_sending(NodeId to, Instant now) const;
  [[nodiscard]] bool is_stuck(NodeId to, Instant now) const;
  // The age of the oldest data that is on its way; 0 if the link is idle, or does not tell.
  [[nodiscard]] Duration backlog_age(NodeId to, Instant now) const;
  // Data that was sent before this instant has arrived or is lost. Later data may be on its way, or
  // wait in a connection that is stuck.
  [[nodiscard]] Instant cleared_before(NodeId to, Instant now) const;
  // Whether data of `sent_at` may be on its way, over a link on which bytes still arrive.
  [[nodiscard]] bool carries(NodeId to, Instant sent_at, Instant now) const {
    return !is_stuck(to, now) && sent_at >= cleared_before(to, now);
  }

  // Whether this answer with data was sent before, and cannot be on its way any more.
  [[nodiscard]] bool was_lost(NodeId to, const paxos::Message& message, Instant now) const;
  // Call before a message is sent. False if it answers a repeated request, and the first answer may
  // still be on its way.
  [[nodiscard]] bool admit(NodeId to, const paxos::Message& message, Instant now);

  // --- receiving ---

  [[nodiscard]] bool is_receiving(NodeId from, Instant now) const;
  // Whether the answer to a request of `asked_at` may be what arrives from this peer.
  [[nodiscard]] bool may_bring_answer(NodeId from, Instant asked_at, Instant now) const {
    return is_receiving(from, now) && now - asked_at < max_wait_;
  }

  // A node that fetches blocks or a snapshot waits while bytes arrive. If those bytes turn out to
  // be Accepts, the request or its answer may be lost. Then the request is repeated to the same
  // peer, which knows whether its answer is still on its way.
  void on_accept(NodeId from) {
    if (fetch_ && fetch_->request.to == from) fetch_->saw_other_data = true;
  }
  void on_fetched(NodeId from) {
    if (fetch_ && fetch_->request.to == from) fetch_.reset();
  }
  // If the node has got the first block by other means, it asks for only that one. The answer then
  // merely ends the fetch, and does not fill a slow link with blocks that nobody needs.
  [[nodiscard]] std::optional<paxos::Envelope> take_fetch_to_repeat(Height own, Instant now);

 private:
  struct Link {
    Instant sending_until;
    Instant receiving_until;
    Instant stuck_until;
    Duration backlog_age{0};
    Instant cleared_before;
    // What cleared_before becomes a resend interval after `reported_at`.
    Instant reported;
    Instant reported_at;
  };
  // What tells an answer from the others of its kind.
  using Subject = std::tuple<paxos::Ballot, std::uint64_t, std::uint64_t>;
  struct Answer {
    Subject subject;
    Instant sent_at;
  };
  // The newest FetchBlocks or FetchSnapshot, while it has no answer.
  struct Fetch {
    paxos::Envelope request;
    Instant sent_at;
    int repeats = 0;
    bool saw_other_data = false;  // since `sent_at`
  };

  static std::optional<Subject> subject_of(const paxos::Message& message);
  [[nodiscard]] Link link_to(NodeId peer) const;

  Duration busy_for_;
  Duration max_wait_;
  std::map<NodeId, Link> links_;
  std::map<std::pair<NodeId, std::size_t>, Answer> answers_;  // the last, by peer and kind
  std::optional<Fetch> fetch_;
};

}  // namespace paxledger::engine
