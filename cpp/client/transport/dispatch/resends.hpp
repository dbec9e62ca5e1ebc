// Decides when a request without an answer goes to the next node, and when the client follows it.
//
// Each request has its own timer. Three rules keep a slow node or link from getting a flood of
// copies:
//
//  a. A queued request waits while the queue advances: an answer to an earlier request
//     restarts its timer, up to kBusyNodeFactor timeouts in all.
//  b. The timeout doubles after each round in which no node has answered the request.
//  c. All copies share a budget of bytes.
//
// A node can answer small requests and still get no write done, as behind a wrong MTU. So the
// client judges a node by the requests that another node had to finish (docs/decisions/0104).
//
// Invariants:
//  1. Serials rise in the order in which attempts are sent.
//  2. An answer to a later attempt never restarts a timer. So a lost request costs one
//     attempt_timeout, whatever traffic follows it.
//  3. An admin request that was sent, or a request for one node, never takes too long.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/prng.hpp"
#include "client/transport/dispatch/links.hpp"

namespace paxledger::client {

// The shortest time between two ticks of a dispatcher.
inline constexpr auto kTickInterval = std::chrono::milliseconds(10);

class Resends {
 public:
  // What a result means for the request's `silent_endpoint`, which should have given it.
  enum class Blame : std::uint8_t {
    none,     // The node is merely slow, or has lost only this request.
    avoid,    // New requests go elsewhere.
    suspect,  // The requests that wait at the node follow too, without a budget.
  };

  explicit Resends(const Options& options)
      : attempt_timeout_(options.attempt_timeout), lines_(options.endpoints.size()) {}

  // Puts the request into Phase::sent, and starts the timer of this attempt.
  void note_sent(Request& request, Clock::time_point now);
  // The node has answered the request, with a result or not.
  void note_answer(const Request& request, std::size_t endpoint, Clock::time_point now);
  [[nodiscard]] Blame note_result(const Request& request, std::size_t endpoint, const Links& links,
                                  Clock::time_point now);

  // Applies rule a. A tick calls it for every request, so that an answer need not visit them all,
  // and then calls end_tick().
  void advance(Request& request) const;
  void end_tick();
  [[nodiscard]] bool takes_too_long(const Request& request, const Link& link,
                                    Clock::time_point now) const;
  // Applies rule c: charges the budget for a copy, or returns false.
  [[nodiscard]] bool may_copy(const Request& request, const Link& link, Clock::time_point now);

  // Puts the request into Phase::backing_off, for a random time that grows with each call.
  static void back_off(Request& request, Prng& prng, Clock::time_point now);
  // Returns when a request that is queued, sent or backing off needs a tick.
  [[nodiscard]] static Clock::time_point next_tick_for(const Request& request,
                                                       Clock::time_point last_tick);

 private:
  struct Answered {
    std::uint64_t serial = 0;  // as in Request
    Clock::time_point at;
  };
  // How the line of requests at one node moves.
  struct Line {
    std::optional<Answered> oldest_answered;  // among the answers since the last tick
    Answered last_answered;
    std::uint64_t newest_written = 0;  // the highest serial of a write that got its result here
    Clock::time_point written_at;      // when a write last got its result here
    std::optional<Clock::time_point> replaced_at;  // when another node last answered in its place
  };

  [[nodiscard]] bool is_overtaken(const Request& request) const;

  Duration attempt_timeout_;
  std::vector<Line> lines_;  // by endpoint
  std::uint64_t last_serial_ = 0;
  Clock::time_point copies_since_;  // the beginning of the time over which copied_bytes_ counts
  std::size_t copied_bytes_ = 0;
};

}  // namespace paxledger::client
