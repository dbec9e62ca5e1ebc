// Keeps a session open while there are writes, and holds the writes that must wait for it.
//
// A session makes it safe to send a write more than once: the cluster keeps the result of each
// sequence, and answers a second copy with it. The first write opens the session. Nothing keeps an
// idle one alive: after half of its time to live, the next write opens a new one.
//
// Invariants:
//  1. Writes get their sequences in the order in which they asked for one.
//  2. Only a session that the cluster has certainly not ended gives out sequences.
//  3. An expired session has lost its results. So a write that changes something, and was sent in
//     it, ends with an unknown outcome, and is never sent in another.
//  4. The session is opening exactly while the one request that opens it is under way.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/transport/dispatch/request_table.hpp"
#include "client/transport/session.hpp"

namespace paxledger::client {

class SessionOpener {
 public:
  // The cluster will never open the session, so these writes must end with the error.
  struct Denial {
    Error error;
    std::deque<std::uint64_t> writes;
  };

  // `public_key` belongs to Options::secret_key. The host draws the numbers that open sessions.
  SessionOpener(const Options& options, std::string public_key, Host& host);

  // Gives the write a sequence. Otherwise puts it into Phase::needs_session, and returns false.
  [[nodiscard]] bool admit(std::uint64_t id, Request& request, Clock::time_point now);
  // Gives the first waiting write a sequence, if that is possible, and returns its id.
  [[nodiscard]] std::optional<std::uint64_t> release_next(RequestTable& requests,
                                                          Clock::time_point now);
  // Forgets the first waiting writes if they have ended. Returns whether any still waits.
  [[nodiscard]] bool tick(const RequestTable& requests);

  // Returns the request that opens a session, if one is needed. It must be added as opening_id().
  [[nodiscard]] std::optional<Request> open(const RequestTable& requests, RequestIds& ids,
                                            Clock::time_point now);
  // Returns 0 unless the session is opening.
  [[nodiscard]] std::uint64_t opening_id() const { return opening_id_; }
  [[nodiscard]] bool is_opening() const { return state_ == State::opening; }
  [[nodiscard]] bool is_open() const { return state_ == State::open; }
  // Names the cluster of the node that has opened the session.
  void tie_to(std::shared_ptr<const KnownCluster> cluster) { cluster_ = std::move(cluster); }
  // Takes the end of the opening request. After a failure that may pass, the next tick tries again.
  [[nodiscard]] std::optional<Denial> end_opening(Answers answers, const wire::ClientReply& reply);
  // A write that waits was not sent itself. So its answers are those that say why no session is
  // open. Any other request has its own.
  [[nodiscard]] const Answers& answers_to(const Request& request,
                                          const RequestTable& requests) const;

  // A node has given the result of the request.
  void note_result(const Request& request, ErrorCode code);
  // The request has ended, and will not be sent again.
  void settle(const Request& request);
  // A node does not know the request's session. Returns the error with which the request ends, or
  // nothing if it may be admitted again.
  [[nodiscard]] std::optional<Error> take_expiry(Request& request);
  // Gives up the session if it is that of the write, and takes the write's sequence away.
  void leave_session(Write& write);

  // Forgets the waiting writes, and opens no further session.
  void close();
  // Whether the session can give out a sequence now.
  [[nodiscard]] bool has_room(Clock::time_point now) const {
    return is_fresh(now) && session_.has_room();
  }

 private:
  enum class State : std::uint8_t { none, opening, open };

  // Half of the time to live is kept for the way of a write.
  [[nodiscard]] bool is_fresh(Clock::time_point now) const {
    return is_open() && now - used_at_ <= ttl_ / 2;
  }
  // Two clusters may have given out the same id.
  [[nodiscard]] bool is_in_session(const Write& write) const {
    return write.session == session_.id() && write.cluster == cluster_;
  }
  void give_sequence(Write& write);
  void drop_session();

  Duration ttl_;
  Duration deadline_;  // the longest time for one request that opens a session
  std::string public_key_;
  Host* host_;

  State state_ = State::none;
  Session session_;
  std::shared_ptr<const KnownCluster> cluster_;
  Clock::time_point used_at_;  // The cluster has applied a command of the session after this.
  std::uint64_t opening_id_ = 0;
  Answers earlier_answers_;            // to opening requests that failed while writes waited
  std::deque<std::uint64_t> waiting_;  // writes in Phase::needs_session, in the order of the calls
  bool is_closed_ = false;
};

}  // namespace paxledger::client
