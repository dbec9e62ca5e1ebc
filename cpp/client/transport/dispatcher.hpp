// Decides which node gets each request, and what each reply means. Owns no socket and reads no
// clock: its Driver tells it what happened, and takes from it what to send.
//
// The life of a request:
//
//  1. submit() gives it an id.
//  2. A write first needs a session (Phase::needs_session). Once one is open and has room,
//     give_sequence() makes the bytes that every attempt sends (dispatcher_session.cpp).
//  3. dispatch() chooses a node and puts the request into its queue (Phase::queued).
//  4. fill_packet() moves it from the queue into a packet (Phase::sent), once the node is known
//     to be of the cluster that the request builds on (dispatcher_clusters.cpp).
//  5. replied() ends it with the first result, whichever node gives that.
//  6. If the node refuses it without effect, refused() dispatches it to the next node. When all
//     nodes have refused it, it waits a little first (Phase::backing_off).
//  7. If the answer takes too long (dispatcher_resends.cpp) or the connection breaks,
//     try_next_node() sends a copy to the next node. An admin request is not copied, for it could
//     run twice. Nor is a request whose bytes are still on their way (dispatcher_transfers.cpp).
//  8. At its deadline expire() ends it, and says what the nodes answered.
//  9. Every request ends in finish(), which forgets it and calls its `done`.
//
// New requests begin at the preferred node. With Options::balance, that is a near one
// (dispatcher_nearness.cpp), and for a busy client the leader (dispatcher_moves.cpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/prng.hpp"
#include "client/transport/client.hpp"
#include "client/transport/move.hpp"
#include "client/transport/request.hpp"
#include "client/transport/session.hpp"
#include "network/net/sockets/dialer.hpp"
#include "network/wire/client/client_codec.hpp"

namespace paxledger::client {

// One node gets about this many bytes of unanswered commands. An overloaded node counts the time of
// a request from its arrival, so requests must not wait in buffers instead.
inline constexpr std::size_t kLinkBytesMax = std::size_t{4} << 20;
// The shortest time between two calls of tick().
inline constexpr auto kTickInterval = std::chrono::milliseconds(10);
// A node that works through earlier requests gets at most this many times as long.
inline constexpr int kBusyNodeFactor = 4;
// How long close() waits for the cluster to close the session.
inline constexpr auto kCloseSessionTimeout = std::chrono::milliseconds(250);

// Endpoints are indices into Options::endpoints.
//
// Invariants:
//  1. A request's `done` runs exactly once, and the request is forgotten before.
//  2. A write is sent under one session and sequence only, unless no attempt under them had or
//     will have an effect (Request, invariant 2).
//  3. A request with `only_endpoint` is sent to no other node.
//  4. A write that may have had an effect ends with its result or with `timeout`.
//  5. A read of the past ends with `pruned` only if every connected node has said so, or else at
//     its deadline, if a majority has. It never does while a node's last word is `repairing`.
class Dispatcher {
 public:
  // `public_key` belongs to Options::secret_key. The host draws the numbers that open sessions.
  Dispatcher(const Options& options, std::string public_key, Seed seed, Host& host = Host::real());

  void submit(Request request, Clock::time_point now);

  // Adds queued requests to `packet` until it is full; they count as sent.
  void fill_packet(std::size_t endpoint, wire::RequestWriter& packet, Clock::time_point now);
  [[nodiscard]] bool has_queued(std::size_t endpoint) const {
    const Link& link = links_[endpoint];
    if (link.probe || link.question || link.leader_question || link.pulse_request) return true;
    return !link.queue.empty() && link.sent_bytes < kLinkBytesMax && !is_draining(endpoint);
  }

  // Whether a call has found the connection down since this was last asked.
  [[nodiscard]] bool take_dial_wish(std::size_t endpoint) {
    return std::exchange(links_[endpoint].is_wanted, false);
  }
  // Whether the connection is left over from a move. If so, the driver must close it, and report
  // nothing more of it.
  [[nodiscard]] bool take_hang_up_wish(std::size_t endpoint);
  // Whether nodes that are down should be dialled often, because no other node serves.
  [[nodiscard]] bool needs_more_nodes(Clock::time_point now) const;

  // Decodes a packet of replies, and passes its parts to the next three functions.
  void received(std::size_t endpoint, const SharedBytes& frame, Clock::time_point now);
  void heard_from(std::size_t endpoint, ClusterId cluster) {
    links_[endpoint].cluster->id = cluster;
  }
  void replied(std::size_t endpoint, wire::ClientReply reply, Clock::time_point now);
  // A node of another cluster has refused a request, which had no effect; `message` says so. It is
  // not asked again until the connection has been made anew. A call that finds no other node ends
  // at once with bad_request.
  void found_other_cluster(std::size_t endpoint, std::uint64_t id, const std::string& message,
                           Clock::time_point now);
  void dialled(std::size_t endpoint, const net::DialEvent& event, Clock::time_point now);
  // The part of dialled() for a connection that is up, or down for whatever reason.
  void connected(std::size_t endpoint, Clock::time_point now);
  void disconnected(std::size_t endpoint, Clock::time_point now);
  // Whether the node is silent, so that measured() should be called before tick().
  [[nodiscard]] bool awaits(std::size_t endpoint, Clock::time_point now) const {
    return links_[endpoint].sent > 0 && now - links_[endpoint].last_reply >= kTickInterval;
  }
  void measured(std::size_t endpoint, const net::TcpState& tcp, Clock::time_point now);

  // Handles deadlines, silent nodes and the end of Phase::backing_off.
  void tick(Clock::time_point now);
  // Returns when tick() is needed, unless something else happens before.
  [[nodiscard]] Clock::time_point next_tick() const;

  // Ends every request as Client::close() says, then revokes the leases and closes the session;
  // done when idle().
  void close(Clock::time_point now, const std::vector<LeaseId>& leases = {});
  // Polls that wait at their nodes do not count for idle().
  [[nodiscard]] bool has_polls() const;
  [[nodiscard]] bool idle() const { return requests_.empty(); }

  [[nodiscard]] Counters& counters() { return counters_; }

  void prefer(std::size_t endpoint) {
    preferred_ = endpoint % links_.size();
    race_.reset();
  }
  // Whether the node has lately left requests undone, so that only a failure may lead back to it.
  [[nodiscard]] bool is_avoided(std::size_t endpoint, Clock::time_point now) const {
    return now < links_[endpoint % links_.size()].avoided_until;
  }

  // Looks at every request, so only the simulator calls it.
  void check_invariants() const;

 private:
  enum class LinkState : std::uint8_t { untried, up, down };
  // The state of the question which cluster the node of a connection belongs to.
  struct Inquiry {
    std::optional<Clock::time_point> asked_at;
    bool is_open = false;          // the last question has no answer yet
    bool is_refused = false;       // the node serves no reads
    std::string sought;            // the instance that caused the last linearizable question
    std::string ruled_out;         // one that the cluster certainly is not
    std::set<std::uint64_t> held;  // requests in Phase::queued that wait for the answer
  };
  enum class Match : std::uint8_t { same, other, unknown };
  struct Answered {
    std::uint64_t serial = 0;  // as in Request
    Clock::time_point at;
  };
  // The connection to an endpoint.
  struct Link {
    std::size_t next = 0;  // the endpoint that follows in Options::order
    LinkState state = LinkState::untried;
    bool accepted = false;      // the last TCP connection, perhaps by a paused process
    bool is_old = false;        // this connection is to a node without views, history and outcomes
    bool is_wanted = false;     // see take_dial_wish()
    bool refused = false;       // the last handshake, for want of a known key
    std::string other_cluster;  // not empty: a node of another cluster, as this text says
    std::deque<std::uint64_t> queue;  // may hold requests that have moved on
    std::size_t sent = 0;             // requests in Phase::sent
    std::size_t sent_bytes = 0;       // of their commands
    Clock::time_point last_reply;     // or the first request after a pause
    Clock::time_point suspect_until;  // it was silent while others answered; they are asked first
    std::optional<net::DialEvent> obstacle;  // why it is not up

    std::optional<net::TcpState> tcp;       // as last measured since the last reply
    Clock::time_point last_transfer;        // of a part of a large packet, in either direction
    std::optional<wire::GetRequest> probe;  // to be sent
    std::uint64_t probe_id = 0;             // of the one that has no reply yet
    Clock::time_point last_probe_reply;
    // dispatcher_resends.cpp
    std::optional<Answered> oldest_answered;  // of those since the last tick
    Answered last_answered;
    std::uint64_t newest_written = 0;  // the highest serial of a write that got its result here
    Clock::time_point written_at;      // when a write last got its result here
    std::optional<Clock::time_point> replaced_at;  // when another node last answered in its place
    Clock::time_point avoided_until;
    int avoidances = 0;  // in a row
    // dispatcher_polls.cpp
    std::unordered_map<std::uint64_t, Request> polls;  // in Phase::sent, but not counted in `sent`
    Clock::time_point check_at;
    Clock::time_point swept_at;  // when postpone_check() last looked for overdue polls
    bool is_checking = false;
    bool received_during_check = false;  // bytes of any reply
    bool check_failed = false;
    std::optional<wire::AdminRequest> pulse_request;  // to be sent
    Clock::time_point renews_pulses_at;               // kNever: the node sends none
    bool expects_pulse = false;                       // by `check_at`
    // dispatcher_moves.cpp
    NodeId node;                                        // that has last answered at this endpoint
    std::optional<wire::AdminRequest> leader_question;  // to be sent
    bool is_spare = false;                              // see take_hang_up_wish()
    // dispatcher_clusters.cpp
    std::shared_ptr<KnownCluster> cluster = std::make_shared<KnownCluster>();
    std::optional<wire::GetRequest> question;  // for kv::kIdBaseKey, to be sent
    Inquiry inquiry;

    [[nodiscard]] bool is_unreachable() const { return state == LinkState::down && !accepted; }
  };
  enum class SessionState : std::uint8_t { none, opening, open };

  // Sending (dispatcher.cpp).
  std::uint64_t add(Request request, Clock::time_point now);
  void dispatch(std::uint64_t id, Clock::time_point now);
  [[nodiscard]] std::optional<std::size_t> choose_endpoint(const Request& request,
                                                           Clock::time_point now) const;
  [[nodiscard]] wire::ClientRequest message_of(std::uint64_t id, const Request& request,
                                               const Link& link, Clock::time_point now) const;
  void end_attempt(Request& request);
  void try_next_node(std::uint64_t id, Clock::time_point now);
  void back_off(Request& request, Clock::time_point now);
  void wait_for_handshake(std::size_t endpoint, Clock::time_point now);
  void prefer_another(std::size_t endpoint, Clock::time_point now);
  void note_trouble(Clock::time_point now);
  static void forget_connection(Link& link);
  void suspect(std::size_t endpoint, Clock::time_point now);
  [[nodiscard]] std::size_t after(std::size_t endpoint) const { return links_[endpoint].next; }

  // Requests without an answer (dispatcher_resends.cpp).
  void note_answer(const Request& request, std::size_t endpoint, Clock::time_point now);
  void advance(Request& request) const;
  [[nodiscard]] bool is_overtaken(const Request& request) const;
  [[nodiscard]] bool takes_too_long(const Request& request, Clock::time_point now) const;
  [[nodiscard]] bool may_copy(const Request& request, Clock::time_point now);
  void note_result(const Request& request, std::size_t endpoint, Clock::time_point now);
  void avoid(std::size_t endpoint, Clock::time_point now);

  // The time of the next tick (dispatcher_ticks.cpp).
  [[nodiscard]] Clock::time_point next_tick_for(const Request& request) const;
  // Returns the first of start + step, start + 2 * step, … that the last tick has not passed.
  [[nodiscard]] Clock::time_point next_in_series(Clock::time_point start, Duration step) const;

  // Large requests and replies (dispatcher_transfers.cpp).
  void probe_if_silent(const Request& request, Clock::time_point now);
  [[nodiscard]] bool is_on_its_way(const Request& request, Clock::time_point now) const;

  // Polls of watches (dispatcher_polls.cpp).
  void park(std::size_t endpoint, std::uint64_t id, Clock::time_point now);
  void unpark(std::size_t endpoint, std::uint64_t id);
  std::vector<std::uint64_t> unpark_all(std::size_t endpoint,
                                        Clock::time_point due_by = Clock::time_point::max());
  void tend_polls(std::size_t endpoint, Clock::time_point now);
  void ask_for_pulses(Link& link, Clock::time_point now) const;
  // Returns whether the reply is to that request.
  bool take_pulse(std::size_t endpoint, const wire::ValueReply& reply, Clock::time_point now);
  void postpone_check(std::size_t endpoint, const wire::ChangesReply& reply, Clock::time_point now);

  // The choice of a near node (dispatcher_nearness.cpp).
  void tend_race(Clock::time_point now);
  void end_race(std::size_t winner);
  void plan_survey(Clock::time_point now);
  void tend_survey(Clock::time_point now);
  void take_distance(const wire::ValueReply& reply, Clock::time_point now);
  void try_next_neighbour(Clock::time_point now);

  // The move to another node (dispatcher_moves.cpp).
  void count_demand(const Request& request, std::size_t endpoint, Clock::time_point now);
  void ask_who_leads(std::size_t endpoint, Clock::time_point now);
  void try_next_candidate(Clock::time_point now);
  void take_leader(const wire::ValueReply& reply, Clock::time_point now);
  [[nodiscard]] bool is_move_within_cluster() const;
  void begin_to_drain(Clock::time_point now);
  void limit_drain(const Request& request, Clock::time_point now);
  void tend_move(Clock::time_point now);
  void drop_from_move(std::size_t endpoint, Clock::time_point now);
  void complete_move(Clock::time_point now);
  void hand_over(std::size_t from, std::size_t to);
  void give_up_move(Clock::time_point now);
  void end_move(Clock::time_point now);
  [[nodiscard]] bool is_draining(std::size_t endpoint) const {
    return move_ && move_->is_draining && move_->from == endpoint;
  }

  // Clusters that replace each other (dispatcher_clusters.cpp).
  [[nodiscard]] static Match match(const KnownCluster* wanted, const Link& link);
  [[nodiscard]] static const KnownCluster* obstructing_cluster(const Request& request,
                                                               const Link& link);
  void divert(std::uint64_t id, const KnownCluster& wanted, Clock::time_point now);
  static void ask_for_cluster(Link& link, kv::Consistency consistency, Clock::time_point now);
  // Returns whether the reply is to such a question.
  bool take_cluster(std::size_t endpoint, const wire::ValueReply& reply, Clock::time_point now);
  void note_cluster(const Request& request, bool opened_session, Clock::time_point now);
  void tend_inquiry(Link& link, Clock::time_point now);
  static void end_inquiry(Link& link);

  // Replies (dispatcher_replies.cpp).
  void refused_by_other_cluster(std::size_t endpoint, const wire::ReplyPacket& packet,
                                Clock::time_point now);
  void on_value(std::size_t endpoint, std::uint64_t id, wire::ValueReply reply,
                Clock::time_point now);
  // Asks another node if this one cannot serve the request. Returns whether that is so.
  bool pass_on(std::size_t endpoint, std::uint64_t id, const wire::ValueReply& reply,
               Clock::time_point now);
  [[nodiscard]] Error too_old(std::size_t endpoint, Version needed) const;
  [[nodiscard]] bool is_given_up_at_deadline(const Request& request) const;
  void fail_as_unable(std::uint64_t id, Error error, Clock::time_point now);
  void refused(std::uint64_t id, ErrorCode code, Clock::time_point now);

  // Ends (dispatcher_ends.cpp).
  void expire(std::uint64_t id, Clock::time_point now);
  void fail(std::uint64_t id, Error error, Clock::time_point now);
  void finish(std::uint64_t id, wire::ClientReply reply, Clock::time_point now,
              std::string cause = {});
  [[nodiscard]] const Answers& answers_to(const Request& request) const;
  [[nodiscard]] Error explain(const Request& request, ErrorCode code) const;
  // Adds the nodes that have not answered to the message of `error`.
  [[nodiscard]] Error with_troubles(const Request& request, Error error) const;
  // What a message says before and after the endpoints that have the same trouble.
  struct Trouble {
    std::string before;
    std::string after;
    Reason reason = Reason::none;
    bool operator==(const Trouble&) const = default;
  };
  [[nodiscard]] Trouble trouble_of(const Link& link) const;

  // The session (dispatcher_session.cpp).
  void need_session(std::uint64_t id, Clock::time_point now);
  void open_session(Clock::time_point now);
  void session_opened(Answers answers, const wire::ClientReply& reply, Clock::time_point now);
  void release_waiting(Clock::time_point now);
  void give_sequence(Write& write);
  void session_was_used(const Request& request, ErrorCode code);
  void session_expired(std::uint64_t id, Clock::time_point now);
  void drop_session_of(const Write& write);
  void move_to_new_session(std::uint64_t id, Clock::time_point now);
  // Two clusters may have given out the same id.
  [[nodiscard]] bool is_in_session(const Write& write) const {
    return write.session == session_.id() && write.cluster == session_cluster_;
  }
  // Whether the cluster has certainly not ended the session yet. Half of its time to live is kept
  // for the way.
  [[nodiscard]] bool session_is_fresh(Clock::time_point now) const {
    return session_state_ == SessionState::open && now - session_used_ <= options_.session_ttl / 2;
  }

  Options options_;
  const std::string public_key_;
  Host* host_;
  Prng prng_;
  Clock::time_point ticked_at_;
  std::vector<Link> links_;    // by endpoint
  std::size_t preferred_ = 0;  // the endpoint that new requests begin with
  std::unordered_map<std::uint64_t, Request> requests_;
  std::uint64_t last_id_ = 0;
  std::uint64_t last_serial_ = 0;
  Clock::time_point copies_since_;  // the time over which copied_bytes_ counts
  std::size_t copied_bytes_ = 0;
  Counters counters_;
  Clock::time_point troubled_until_;            // A node has lately failed to serve a request.
  std::optional<Clock::time_point> redial_at_;  // Trouble from then on dials the lost nodes.
  Demand demand_;
  std::optional<Race> race_;
  Survey survey_;
  std::optional<Move> move_;

  SessionState session_state_ = SessionState::none;
  Session session_;
  std::shared_ptr<const KnownCluster> session_cluster_;
  Clock::time_point session_used_;  // the cluster applied a command of it after this
  std::uint64_t opening_ = 0;       // the request that opens it
  Answers session_answers_;         // to earlier requests to open it, while writes wait for it
  std::deque<std::uint64_t>
      waiting_;  // requests in Phase::needs_session, in the order of the calls
  bool closing_ = false;
};

}  // namespace paxledger::client
