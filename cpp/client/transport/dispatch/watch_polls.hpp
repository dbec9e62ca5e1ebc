// The polls of watches and feeds that wait at one node, for many seconds each.
//
// Polls are parked here, so that thousands of them cost the other requests nothing. Their silence
// says nothing about the node. So the client asks the node for pulses (docs/decisions/0100).
// Without a pulse, one small linearizable request checks the node. If that fails, all polls go to
// the next.
//
// Invariants:
//  1. A parked poll is in Phase::sent, and in no other table.
//  2. At most one check is under way.
//  3. No tick visits a parked poll. So each pulse, each check and each reply that replaces a check
//     is an occasion to unpark the overdue ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "client/transport/dispatch/request_table.hpp"

namespace paxledger::client {

// Must stay at its address while a check is under way.
class WatchPolls {
 public:
  explicit WatchPolls(const Options& options)
      : failover_(options.watch_failover), attempt_timeout_(options.attempt_timeout) {}

  void park(RequestTable::Entry poll, Clock::time_point now);
  // Returns an empty entry if no such poll is parked.
  [[nodiscard]] RequestTable::Entry unpark(std::uint64_t id) { return polls_.extract(id); }
  // Returns the polls whose deadline is at most `time`, in the order of the calls.
  [[nodiscard]] std::vector<std::uint64_t> due_by(Clock::time_point time) const;
  [[nodiscard]] bool empty() const { return polls_.empty(); }

  // Returns the request that checks the node, if one is due. Overdue polls must then be unparked.
  [[nodiscard]] std::optional<Request> tick(std::size_t endpoint, Clock::time_point now);
  // Returns when tick() or take_failure() is needed: Clock::time_point::min() for at once.
  [[nodiscard]] Clock::time_point next_tick() const;
  // Whether the node has failed a check since the last call, so that all polls must leave it.
  [[nodiscard]] bool take_failure();
  // Makes the parked polls leave, as after a failed check.
  void leave_node() { has_failed_ |= !polls_.empty(); }

  [[nodiscard]] static bool is_pulse(std::uint64_t id);
  // take_pulse() and take_page() return whether overdue polls must be unparked.
  [[nodiscard]] bool take_pulse(ErrorCode code, Clock::time_point now);
  [[nodiscard]] bool take_page(const wire::ClientReply& reply, Clock::time_point now);
  // Bytes of some reply have arrived.
  void note_bytes() { has_received_during_check_ = true; }

  [[nodiscard]] bool has_unsent() const { return unsent_.has_value(); }
  [[nodiscard]] bool add_unsent(wire::RequestWriter& packet) { return move_into(packet, unsent_); }
  // The node of the next connection must be asked for pulses again.
  void forget_connection();

 private:
  void ask_for_pulses(Clock::time_point now);
  void end_check(const wire::ClientReply& reply);

  Duration failover_;
  Duration attempt_timeout_;
  RequestTable polls_;
  Clock::time_point check_at_;
  Clock::time_point swept_at_;  // when take_page() last returned true
  bool is_checking_ = false;
  bool has_received_during_check_ = false;
  bool has_failed_ = false;
  std::optional<wire::AdminRequest> unsent_;  // the request for pulses
  Clock::time_point renews_pulses_at_;        // kNever if the node sends none
  bool expects_pulse_ = false;                // by `check_at_`
};

}  // namespace paxledger::client
