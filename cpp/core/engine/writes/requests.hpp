// Commands without a result yet: of this node's clients, and forwarded by peers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/sorted_map.hpp"
#include "base/state_hasher.hpp"
#include "base/time.hpp"
#include "core/engine/io.hpp"
#include "core/engine/settings.hpp"
#include "core/engine/status.hpp"
#include "core/kv/commands/command.hpp"

namespace paxledger::engine {

// A peer that forwarded a request, and its id for it.
struct RemoteOrigin {
  NodeId node;
  std::uint64_t id = 0;
  auto operator<=>(const RemoteOrigin&) const = default;
  void hash_into(StateHasher& hasher) const { hasher.add(node, id); }
};
// Where the result goes: to a client of this node, or to a peer.
using Origin = std::variant<RequestKey, RemoteOrigin>;

// Identifies a command. All copies of a command share it, which makes retries safe.
struct CommandKey {
  SessionId session;
  Sequence sequence;
  auto operator<=>(const CommandKey&) const = default;
};
[[nodiscard]] inline CommandKey command_key(const kv::Command& command) {
  return {command.session, command.sequence};
}

// A request is in one of five stages:
//   waiting    until a leader is known, or to be forwarded again
//   forwarded  to the current leader, or to a peer on the way to it
//   queued     this node leads and will propose it
//   postponed  this node leads, and lets later requests pass until resume()
//   proposed   in a slot of this leadership
//
// Invariants:
//  1. A leader proposes each queued command once, however many copies of it are here. A batch from
//     an earlier leader, which it proposes again, may hold it too. The session applies it once.
//  2. A request whose command may have reached the log is_exposed(). If it expires, its outcome is
//     unknown; without is_exposed() it had no effect.
//  3. There are at most pending_requests_max requests, with commands of pending_bytes_max bytes and
//     one command more.
class Requests {
 public:
  enum class Stage : std::uint8_t { waiting, forwarded, queued, postponed, proposed };

  struct Request {
    std::uint64_t id = 0;
    Origin origin;
    SharedBytes command;
    kv::Operation operation;  // views into `command`
    CommandKey key;
    Instant expires;
    Stage stage = Stage::waiting;
    Slot slot;  // if proposed
    bool was_proposed = false;
    std::uint32_t sends = 0;   // to a leader, not refused
    std::uint32_t copies = 0;  // all Forwards of it
    int checks = 0;            // ForwardChecks for the current leader
    Instant forwarded_at;      // the last time
    Instant checked_at;        // or forwarded, if that was later

    [[nodiscard]] bool is_exposed() const { return was_proposed || sends > 0; }
  };

  // `first_id` is random, so that a late reply to a request of an earlier start matches none here.
  Requests(const Limits& limits, std::uint64_t first_id) : limits_(limits), next_id_(first_id) {}

  [[nodiscard]] bool is_full() const {
    return size() >= limits_.pending_requests_max || bytes_ >= limits_.pending_bytes_max;
  }
  [[nodiscard]] bool queue_is_full() const {
    return queue_.size() >= limits_.queue_commands_max || queued_bytes_ >= limits_.queue_bytes_max;
  }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] std::size_t size() const { return by_id_.size(); }
  [[nodiscard]] std::size_t queued() const { return queue_.size(); }
  [[nodiscard]] std::size_t queued_bytes() const { return queued_bytes_; }

  // Adds a request as `waiting`, and returns its id. `command` was parsed from `bytes`.
  std::uint64_t add(Origin origin, SharedBytes bytes, const kv::Command& command, Instant expires);

  // Queues a request, unless a copy of its command is proposed already.
  void enqueue(std::uint64_t id);
  enum class Verdict : std::uint8_t { propose, wait, postpone, refuse };
  struct Cut {
    std::vector<SharedBytes> commands;
    std::vector<Request> refused;  // they are removed
  };
  // Takes commands from the front of the queue, within the limits but at least one, until one must
  // wait. The caller proposes them at `slot`.
  [[nodiscard]] Cut cut_batch(std::size_t bytes_max, std::size_t count_max, Slot slot,
                              const std::function<Verdict(const Request&)>& judge);
  [[nodiscard]] bool has_postponed() const { return !postponed_.empty(); }
  // Puts the postponed requests back at the front of the queue, in their order.
  void resume();
  // Every request that has arrived so far has a lower id.
  [[nodiscard]] std::uint64_t next_id() const { return next_id_; }
  // The highest slot of a proposed request that has expired.
  [[nodiscard]] Slot expired_through() const { return expired_through_; }

  // Removes requests from the front of the queue that expire by `until`.
  [[nodiscard]] std::vector<Request> take_late(Instant until);

  // Own requests wait for the next leader. Those of peers end, because the peers forward them
  // again.
  void on_leadership_lost();
  // Queues all requests.
  void on_leadership_won();
  // All requests wait to be forwarded to the new leader.
  void on_new_leader();

  // The oldest requests in stage `waiting`, with commands of `bytes_max` bytes but at least one.
  [[nodiscard]] std::vector<std::uint64_t> waiting(std::size_t bytes_max) const;
  void mark_forwarded(std::uint64_t id, Instant now);
  // The oldest forwarded requests whose ForwardCheck is due, a limited number. The first is due
  // after `interval`, but only for a Forward that was sent before `cleared_before`.
  [[nodiscard]] std::vector<std::uint64_t> take_due_checks(Duration interval,
                                                           Instant cleared_before, Instant now);
  // Notes that a copy of the Forward has not arrived. Returns whether the request now waits to be
  // forwarded again; it does not if it has ended, or if a newer copy has left.
  [[nodiscard]] bool mark_missing(std::uint64_t id, std::uint32_t copy);
  [[nodiscard]] bool holds(CommandKey key, const Origin& origin);
  // The leader refused it without effect.
  void mark_refused(std::uint64_t id);
  // Null if it ended. Valid until the next add().
  [[nodiscard]] const Request* find(std::uint64_t id) const;

  // Each of these removes the requests that it returns.
  [[nodiscard]] std::optional<Request> take(std::uint64_t id);
  [[nodiscard]] std::optional<Request> take_copy(CommandKey key);  // the oldest
  [[nodiscard]] std::vector<Request> take_expired(Instant now);
  // Instant::never() if there is no request.
  [[nodiscard]] Instant next_expiry() const {
    return by_expiry_.empty() ? Instant::never() : by_expiry_.front().first.first;
  }

  void describe(std::vector<QueuedItem>& items, std::size_t count_max) const;

  void hash_into(StateHasher& hasher) const;

 private:
  using Place = std::size_t;  // in requests_

  Request& at(std::uint64_t id);
  Request remove(Place place);
  void postpone(Request& request);
  // Returns the place of the request at the front of the queue, or null if that request has ended
  // or is no longer queued.
  [[nodiscard]] const Place* place_of_first() const;
  // Calls visit(request) for each copy of a command, the oldest first.
  template <class Visit>
  void for_each_copy(const CommandKey& key, Visit&& visit) {
    for (const auto* at = by_key_.lower_bound({key, 0}); at != nullptr && at->first.first == key;
         at = by_key_.lower_bound({key, at->first.second + 1})) {
      visit(requests_[at->second]);
    }
  }

  Limits limits_;
  std::uint64_t next_id_;
  std::vector<Request> requests_;
  std::vector<Place> free_;
  SortedMap<std::uint64_t, Place> by_id_;  // in the order of their arrival
  SortedMap<std::pair<CommandKey, std::uint64_t>, Place> by_key_;
  SortedMap<std::pair<Instant, std::uint64_t>, Place> by_expiry_;
  // Requests in stage `queued`. Some may have ended, or be proposed as a copy of another.
  std::deque<std::uint64_t> queue_;
  std::size_t queued_bytes_ = 0;
  std::vector<std::uint64_t> postponed_;  // as queue_, for the stage `postponed`
  std::size_t bytes_ = 0;                 // of all commands
  Slot expired_through_;
};

}  // namespace paxledger::engine
