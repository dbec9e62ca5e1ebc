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
// neither, and a second copy would only delay it (docs/decisions/0032).
//
// Invariants:
//  1. A link counts as busy for a resend interval after the last LinkBusy, which leaves time for
//     the answer.
//  2. A busy link delays the repetition of a request or an answer by at most 150 election timeouts,
//     since other data may be what keeps it busy.
class Links {
 public:
  explicit Links(const Timing& timing)
      : busy_for_(timing.resend_interval), max_wait_(150 * timing.election_timeout) {}

  void on_busy(const LinkBusy& busy, Instant now);

  [[nodiscard]] bool is_sending(NodeId to, Instant now) const;
  [[nodiscard]] bool is_receiving(NodeId from, Instant now) const;
  // Whether the answer to a request of `asked_at` may be what arrives from this peer.
  [[nodiscard]] bool may_bring_answer(NodeId from, Instant asked_at, Instant now) const {
    return is_receiving(from, now) && now - asked_at < max_wait_;
  }

  // Call before a message is sent. False if it answers a repeated request, and the first answer may
  // still be on its way.
  [[nodiscard]] bool admit(NodeId to, const paxos::Message& message, Instant now);

 private:
  // What tells an answer from the others of its kind.
  using Subject = std::tuple<paxos::Ballot, std::uint64_t, std::uint64_t>;
  struct Answer {
    Subject subject;
    Instant sent_at;
  };
  static std::optional<Subject> subject_of(const paxos::Message& message);

  Duration busy_for_;
  Duration max_wait_;
  std::map<NodeId, Instant> sending_until_;
  std::map<NodeId, Instant> receiving_until_;
  std::map<std::pair<NodeId, std::size_t>, Answer> answers_;  // the last, by peer and kind
};

}  // namespace paxledger::engine
