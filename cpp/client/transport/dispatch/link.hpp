// What a client knows of one endpoint: its connection, its queue, and how well its node serves.
//
// Invariants:
//  1. `backlog` counts exactly the requests in Phase::sent to this node that are not parked.
//  2. No poll is parked while the connection is down.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/transport/dispatch/cluster_check.hpp"
#include "client/transport/dispatch/request_table.hpp"
#include "client/transport/dispatch/transfer_meter.hpp"
#include "client/transport/dispatch/watch_polls.hpp"
#include "network/net/sockets/dialer.hpp"

namespace paxledger::client {

// One node gets about this many bytes of unanswered commands. An overloaded node counts the time of
// a request from its arrival, so requests must not wait in buffers instead.
inline constexpr std::size_t kLinkBytesMax = std::size_t{4} << 20;
// How long a client remembers that a node has failed to serve a request.
inline constexpr auto kSuspectTime = std::chrono::seconds(1);

class Link {
 public:
  enum class State : std::uint8_t { untried, up, down };

  Link(std::string endpoint, const Options& options)
      : address(std::move(endpoint)), polls(options) {}

  // The connection.
  [[nodiscard]] bool is_up() const { return state_ == State::up; }
  [[nodiscard]] bool is_down() const { return state_ == State::down; }
  [[nodiscard]] bool is_unreachable() const { return is_down() && !is_accepted_; }
  // Whether the last handshake was refused for want of a known key, or of an admitted local user.
  [[nodiscard]] bool is_key_refused() const { return is_key_refused_; }
  // Returns why the connection is not up.
  [[nodiscard]] const std::optional<net::DialEvent>& obstacle() const { return obstacle_; }
  void note_obstacle(const net::DialEvent& event);
  void connected(Clock::time_point now);
  void disconnected();
  // The client closes the connection itself.
  void hang_up();
  void redial_if_down() { is_wanted_ |= is_down(); }
  [[nodiscard]] bool take_dial_wish() { return std::exchange(is_wanted_, false); }

  // A suspect node was silent while others answered. Requests go to it last.
  [[nodiscard]] bool is_suspect(Clock::time_point now) const { return now < suspect_until_; }
  void suspect(Clock::time_point now) { suspect_until_ = now + kSuspectTime; }
  // An avoided node has lately left requests undone. Only a failure leads back to it.
  [[nodiscard]] bool is_avoided(Clock::time_point now) const { return now < avoided_until_; }
  void avoid(Clock::time_point now);

  // Sending. Adds the request to the packet, and to the backlog; false if the packet is full.
  [[nodiscard]] bool send(std::uint64_t id, const Request& request, wire::RequestWriter& packet,
                          Clock::time_point now);
  // Stops waiting for the answer to the request.
  void give_up(const Request& request);
  // Puts requests back at the front of the queue.
  void requeue(const ClusterCheck::Held& ids) {
    queue.insert(queue.begin(), ids.begin(), ids.end());
  }
  // Whether no request is queued, held, sent or parked here.
  [[nodiscard]] bool is_idle() const;

  // Parking moves a poll from `requests` to `polls`, and unparking moves it back.
  void park(RequestTable& requests, std::uint64_t id, Clock::time_point now);
  void unpark(RequestTable& requests, std::uint64_t id);
  std::vector<std::uint64_t> unpark_all(RequestTable& requests, Clock::time_point due_by = kNever);

  std::string address;              // as in Options::endpoints
  NodeId node;                      // the node that has last answered here
  std::string other_cluster;        // if not empty, says that the node is not of Options::cluster
  bool needs_old_forms = false;     // On this connection, the node lacks `knows_runs`.
  std::deque<std::uint64_t> queue;  // may hold ids of requests that have moved on
  Backlog backlog;
  ClusterCheck cluster;
  WatchPolls polls;
  TransferMeter transfer;

 private:
  void forget_connection();

  State state_ = State::untried;
  bool is_accepted_ = false;  // The last TCP connection was accepted, perhaps by a paused process.
  bool is_key_refused_ = false;
  bool is_wanted_ = false;  // A call has found the connection down.
  std::optional<net::DialEvent> obstacle_;
  Clock::time_point suspect_until_;
  Clock::time_point avoided_until_;
  int avoidances_ = 0;  // in a row
};

}  // namespace paxledger::client
