// Chooses the preferred node, at which new requests begin (docs/decisions/0099).
//
// At first that is the first node of Options::order, and a failure leads to the next. With
// Options::balance, clients spread over the nearest nodes, and two more things change the choice:
//
//  - The race keeps the first request from going far. The client dials a random node. If that is
//    not connected after a short head start, it also dials the first node of its order, and takes
//    the one that is connected first.
//  - A move goes to the node that LeaderSearch or NearnessSurvey has found. It ends with a drain:
//    new requests wait until the old node has answered all that it was sent.
//
// Invariants:
//  1. At most one move is under way, and it has one open question at a time.
//  2. A move lets no request overtake another, and sends none twice.
//  3. Requests wait for a move only while its target is connected, and for at most one attempt's
//     time. Any trouble ends the move, and they go to the old node after all.
//  4. A connection that a race or a move has left over is closed only when it is idle.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "base/prng.hpp"
#include "client/transport/dispatch/leader_search.hpp"
#include "client/transport/dispatch/links.hpp"
#include "client/transport/dispatch/nearness_survey.hpp"

namespace paxledger::client {

class NodeChoice {
 public:
  // A question is queued for this node, so it must be dialled if it is down.
  struct Reach {
    std::size_t endpoint = 0;
    bool needs_cluster = false;  // Some endpoints may belong to a cluster that replaced this one.
  };
  // A drain has begun. Every queued request must be passed to limit_drain().
  struct Drain {};
  // The requests that were not sent yet must go to the new preferred node.
  struct HandOver {
    std::size_t from = 0;
    std::size_t to = 0;
    bool is_move = false;  // false at the end of the race
  };
  // What the caller must do before anything else.
  using Decision = std::variant<std::monostate, Reach, Drain, HandOver>;

  // The choice only reads the links. It shares the random numbers and the ids with its caller.
  NodeChoice(const Options& options, const Links& links, Prng& prng, RequestIds& ids);

  [[nodiscard]] std::size_t preferred() const { return preferred_; }
  void prefer(std::size_t endpoint) { preferred_ = endpoint; }
  // If this node is the preferred one, the next one takes its place.
  void leave(std::size_t endpoint, Clock::time_point now);

  // A request for any node has come, so the head start of the drawn node runs.
  void start_race(Clock::time_point now);
  void cancel_race() { race_.reset(); }
  // Must be called before the link changes its state.
  [[nodiscard]] Decision connecting(std::size_t endpoint, Clock::time_point now);
  // A broken connection needs both calls: one before the link changes its state, and one after.
  [[nodiscard]] Decision disconnecting(std::size_t endpoint);
  [[nodiscard]] Decision disconnected(std::size_t endpoint, Clock::time_point now);
  // Whether the connection is left over and idle. If so, the caller must close it.
  [[nodiscard]] bool take_spare(std::size_t endpoint);

  // Notes that the node at `endpoint` has given the result of the request.
  [[nodiscard]] Decision note_result(const Request& request, std::size_t endpoint,
                                     Clock::time_point now);
  [[nodiscard]] bool has_unsent(std::size_t endpoint) const { return unsent_[endpoint]; }
  [[nodiscard]] bool add_unsent(std::size_t endpoint, wire::RequestWriter& packet);
  [[nodiscard]] bool is_question(std::uint64_t id) const {
    return move_ && !move_->is_draining && id == move_->question;
  }
  [[nodiscard]] Decision take_answer(const wire::ValueReply& reply, Clock::time_point now);

  // Whether no further request may be sent to this node.
  [[nodiscard]] bool is_draining(std::size_t endpoint) const {
    return move_ && move_->is_draining && move_->from == endpoint;
  }
  // Keeps a drain from using up the time of a queued request with a short deadline.
  void limit_drain(const Request& request, Clock::time_point now);
  void cancel_move(Clock::time_point now) { end_move(false, now); }
  // Ends the move, and begins no other.
  void close(Clock::time_point now);

  // A tick calls all three in this order. Replies may complete a drain, so they call tick_move().
  [[nodiscard]] Decision tick_race(Clock::time_point now);
  [[nodiscard]] Decision tick_move(Clock::time_point now);
  [[nodiscard]] Decision tick_survey(Clock::time_point now);
  [[nodiscard]] Clock::time_point next_tick() const;

  void check_invariants() const;

 private:
  struct Race {
    std::size_t drawn = 0;
    std::size_t rival = 0;
    Clock::time_point rival_starts_at = kNever;
    bool has_rival_started = false;
  };
  struct Move {
    bool seeks_leader = false;  // false for a nearer node
    std::size_t from = 0;
    std::optional<std::size_t> to;  // the candidate
    std::uint64_t question = 0;     // the id of the open question
    std::size_t asked = 0;          // the endpoint that has it
    Clock::time_point asked_at;
    bool is_draining = false;
    Clock::time_point until;  // the end of the wait for the answer, or for the drain
  };

  [[nodiscard]] Decision end_race(std::size_t winner);
  void plan_survey(Clock::time_point now);
  std::uint64_t queue_question(std::size_t endpoint);
  [[nodiscard]] Decision ask(std::size_t endpoint, Clock::time_point now);
  [[nodiscard]] SearchStep judge(const wire::ValueReply& reply, Clock::time_point now);
  [[nodiscard]] Decision try_next_candidate(Clock::time_point now);
  [[nodiscard]] Decision drop_from_move(std::size_t endpoint, Clock::time_point now);
  [[nodiscard]] Decision complete_move(Clock::time_point now);
  [[nodiscard]] Decision hand_over(const HandOver& change);
  void end_move(bool has_failed, Clock::time_point now);

  const Links& links_;
  Prng& prng_;
  RequestIds& ids_;
  Duration attempt_timeout_;
  bool is_balancing_;  // Options::balance is set, and there are several nodes.
  bool is_closed_ = false;

  std::size_t preferred_;
  std::optional<Race> race_;
  std::optional<Move> move_;
  LeaderSearch leader_search_;
  NearnessSurvey survey_;
  // The last three members are indexed by endpoint.
  std::bitset<kEndpointsMax> spare_;         // connections that are left over
  std::bitset<kEndpointsMax> unsent_;        // nodes for which a question is queued
  std::vector<std::uint64_t> question_ids_;  // of those questions
};

}  // namespace paxledger::client
