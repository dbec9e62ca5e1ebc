// Decides which node gets each request, and what each reply means. Owns no socket and reads no
// clock: its Driver tells it what happened, and takes from it what to send.
//
// The dispatcher moves requests from phase to phase. Its parts, in the folder dispatch/, each own
// the state for one decision, and never call the dispatcher. The life of a request:
//
//  1. submit() gives it an id.
//  2. A write first needs a session (Phase::needs_session). Once one is open and has room,
//     SessionOpener makes the bytes that every attempt sends.
//  3. dispatch() puts it into the queue of a Link (Phase::queued). NodeChoice names the preferred
//     node, and Links skips the nodes that cannot answer.
//  4. fill_packet() moves it from the queue into a packet (Phase::sent), once ClusterCheck knows
//     that the node is of the cluster that the request builds on. WatchPolls keeps it from then on
//     if it is a poll.
//  5. replied() ends it with the first result, whichever node gives that (reply_meaning.hpp).
//  6. If the node refuses it without effect, refused() dispatches it to the next node. When all
//     nodes have refused it, it waits a little first (Phase::backing_off).
//  7. If the answer takes too long (Resends) or the connection breaks, try_next_node() sends a copy
//     to the next node. An admin request is not copied, for it could run twice. Nor is a request
//     whose bytes are still on their way (TransferMeter).
//  8. At its deadline tick() ends it, and says what the nodes answered (errors.hpp).
//  9. Every request ends in finish(), which forgets it and calls its `done`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "client/transport/client.hpp"
#include "client/transport/dispatch/links.hpp"
#include "client/transport/dispatch/node_choice.hpp"
#include "client/transport/dispatch/request_table.hpp"
#include "client/transport/dispatch/resends.hpp"
#include "client/transport/dispatch/session_opener.hpp"
#include "client/transport/request.hpp"
#include "network/net/sockets/dialer.hpp"
#include "network/wire/client/client_codec.hpp"

namespace paxledger::client {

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
  Dispatcher(const Dispatcher&) = delete;
  Dispatcher& operator=(const Dispatcher&) = delete;

  void submit(Request request, Clock::time_point now);

  // Adds queued requests to `packet` until it is full; they count as sent.
  void fill_packet(std::size_t endpoint, wire::RequestWriter& packet, Clock::time_point now);
  [[nodiscard]] bool has_queued(std::size_t endpoint) const {
    const Link& link = links_[endpoint];
    if (link.transfer.has_unsent() || link.cluster.has_unsent() || choice_.has_unsent(endpoint) ||
        link.polls.has_unsent())
      return true;
    return !link.queue.empty() && link.backlog.bytes < kLinkBytesMax &&
           !choice_.is_draining(endpoint);
  }

  // Whether a call has found the connection down since this was last asked.
  [[nodiscard]] bool take_dial_wish(std::size_t endpoint) {
    return links_[endpoint].take_dial_wish();
  }
  // Whether the connection is left over from a move. If so, the driver must close it, and report
  // nothing more of it.
  [[nodiscard]] bool take_hang_up_wish(std::size_t endpoint);
  // Whether nodes that are down should be dialled often, because no other node serves.
  [[nodiscard]] bool needs_more_nodes(Clock::time_point now) const;

  // Decodes a packet of replies, and passes its parts to the next three functions.
  void received(std::size_t endpoint, const SharedBytes& frame, Clock::time_point now);
  void heard_from(std::size_t endpoint, ClusterId cluster) {
    links_[endpoint].cluster.heard_from(cluster);
  }
  void replied(std::size_t endpoint, wire::ClientReply reply, Clock::time_point now);
  // A node of another cluster has refused a request, which had no effect; `message` says so. The
  // node is not asked again on this connection. A call that finds no other node ends at once with
  // bad_request.
  void found_other_cluster(std::size_t endpoint, std::uint64_t id, const std::string& message,
                           Clock::time_point now);
  void dialled(std::size_t endpoint, const net::DialEvent& event, Clock::time_point now);
  // The part of dialled() for a connection that is up, or down for whatever reason.
  void connected(std::size_t endpoint, Clock::time_point now);
  void disconnected(std::size_t endpoint, Clock::time_point now);
  // Whether the node is silent, so that measured() should be called before tick().
  [[nodiscard]] bool awaits(std::size_t endpoint, Clock::time_point now) const {
    const Backlog& backlog = links_[endpoint].backlog;
    return backlog.requests > 0 && now - backlog.last_reply >= kTickInterval;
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
  [[nodiscard]] bool has_polls() const { return links_.has_polls(); }
  [[nodiscard]] bool idle() const { return requests_.empty(); }

  [[nodiscard]] Counters& counters() { return counters_; }

  void prefer(std::size_t endpoint) {
    choice_.prefer(endpoint % links_.size());
    choice_.cancel_race();
  }
  // Whether the node has lately left requests undone, so that only a failure may lead back to it.
  [[nodiscard]] bool is_avoided(std::size_t endpoint, Clock::time_point now) const {
    return links_[endpoint % links_.size()].is_avoided(now);
  }

  // Looks at every request, so only the simulator calls it.
  void check_invariants() const;

 private:
  // The way to a node.
  Request& add(std::uint64_t id, Request request, Clock::time_point now);
  void need_session(std::uint64_t id, Clock::time_point now);
  void open_session(Clock::time_point now);
  void release_writes(Clock::time_point now);
  void dispatch(std::uint64_t id, Clock::time_point now);
  void found_no_node(std::uint64_t id, Clock::time_point now);
  void divert(std::uint64_t id, const KnownCluster& wanted, Clock::time_point now);

  // Replies. The first returns whether the reply is to a question of one of the parts.
  bool take_own_reply(std::size_t endpoint, const wire::ValueReply& reply, Clock::time_point now);
  void take_cluster(std::size_t endpoint, const wire::ValueReply& reply, Clock::time_point now);
  void take_value(std::size_t endpoint, std::uint64_t id, wire::ValueReply reply,
                  Clock::time_point now);
  void note_result(const Request& request, std::size_t endpoint, Clock::time_point now);

  // Further attempts.
  void refused(std::uint64_t id, ErrorCode code, Clock::time_point now);
  void try_next_node(std::uint64_t id, Clock::time_point now);
  void end_attempt(Request& request);

  // Nodes and time.
  void wait_for_handshake(std::size_t endpoint, Clock::time_point now);
  void note_trouble(Clock::time_point now);
  void suspect(std::size_t endpoint, Clock::time_point now);
  void carry_out(const NodeChoice::Decision& decision, Clock::time_point now);
  void tick_polls(std::size_t endpoint, Clock::time_point now);
  void tick_requests(Clock::time_point now);

  // Ends.
  void fail(std::uint64_t id, Error error, Clock::time_point now);
  void finish(std::uint64_t id, wire::ClientReply reply, Clock::time_point now,
              std::string cause = {});
  void end_opening(Answers answers, const wire::ClientReply& reply, Clock::time_point now);
  [[nodiscard]] const Answers& answers_to(const Request& request) const {
    return session_.answers_to(request, requests_);
  }

  Options options_;
  Prng prng_;
  RequestIds ids_;
  RequestTable requests_;  // all but the parked polls
  Links links_;
  NodeChoice choice_;
  Resends resends_;
  SessionOpener session_;
  Counters counters_;
  Clock::time_point ticked_at_;
  bool is_closing_ = false;
};

}  // namespace paxledger::client
