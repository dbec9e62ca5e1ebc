// A call on its way through the I/O thread.
#pragma once

#include <bitset>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "client/transport/client.hpp"
#include "core/kv/commands/command.hpp"
#include "network/wire/client/client_messages.hpp"

namespace paxledger::client {

// Shares the deadline of one call among the several requests that it needs.
class Budget {
 public:
  Budget(const Client& client, const CallOptions& call)
      : host_(&client.host()),
        until_(client.now() + call.deadline.value_or(client.options().deadline)),
        endpoint_(call.endpoint),
        tie_(call.tie),
        stop_(call.stop) {}
  // Returns the options for the next request, with the time that is left.
  [[nodiscard]] CallOptions left() const { return {until_ - host_->now(), endpoint_, tie_, stop_}; }

 private:
  const Host* host_;
  Clock::time_point until_;
  std::optional<std::size_t> endpoint_;
  std::shared_ptr<ClusterTie> tie_;
  std::stop_token stop_;
};

// Errors: bad_request (empty key), too_large.
[[nodiscard]] Result<void> check_sizes(std::string_view key, std::string_view value);

// What the next append must know of one that it follows. Only the I/O thread looks into it.
struct WriteOrder {
  SessionId session;
  Sequence sequence;
  bool has_succeeded = false;

  // Returns kv::Append::after for the next append. No command can follow itself.
  [[nodiscard]] Sequence condition_for(SessionId next_session, Sequence next) const {
    if (has_succeeded) return {};
    return session == next_session ? sequence : next;
  }
};

// A command. It is encoded once, and every attempt sends the same bytes.
struct Write {
  explicit Write(const kv::Operation& operation, std::string_view via = {})
      : unsent(kv::encode_command({.operation = operation, .via = via})),
        sender(kv::sender_of(operation)),
        only_reads(kv::only_reads(operation)) {}

  // Fills `bytes`. It gets another session only if it cannot have changed anything.
  void set_session(SessionId id, Sequence position, Sequence acknowledged) {
    if (unsent.empty()) unsent = bytes.view();
    session = id;
    sequence = position;
    kv::set_session(unsent, session, sequence, acknowledged);
    if (order) *order = {session, sequence};
    if (previous) kv::set_argument(unsent, previous->condition_for(session, sequence).value());
    bytes = SharedBytes(std::exchange(unsent, {}));
  }

  std::string unsent;  // until it has a session
  SharedBytes bytes;
  kv::Sender sender;
  bool only_reads;
  SessionId session;
  Sequence sequence;
  std::shared_ptr<const KnownCluster> cluster;  // of the session
  bool has_moved = false;                       // to a session of another cluster
  // Only Client::append_after() sets these.
  std::shared_ptr<WriteOrder> order;
  std::shared_ptr<const WriteOrder> previous;
};

// Returns how long the node may wait for changes or messages; nothing for any other request.
[[nodiscard]] inline std::optional<std::chrono::milliseconds> wait_of(const Body& body) {
  if (const auto* const watch = std::get_if<wire::WatchRequest>(&body))
    return std::chrono::milliseconds(watch->wait_ms);
  if (const auto* const read = std::get_if<wire::MessagesRequest>(&body))
    return std::chrono::milliseconds(read->wait_ms);
  return std::nullopt;
}

// Where a request stands.
enum class Phase : std::uint8_t {
  needs_session,  // a write that waits until a session is open and has room
  backing_off,    // waits until `resume_at`, or until some node can be reached
  queued,         // in the queue of `endpoint`
  sent,           // to `endpoint`, which has not answered
};

// How a request ended.
struct Ended {
  wire::ClientReply reply;
  bool outcome_unknown = false;  // as Outcome's
  std::size_t endpoint = 0;      // that answered, if one did
  std::string cause;             // as Outcome's
};

[[nodiscard]] inline wire::ValueReply failure(ErrorCode code, std::string message) {
  return {.code = code, .message = std::move(message)};
}

// What nodes answered to a request that has no result yet, for the message if it fails.
struct Answers {
  std::optional<Error> last;  // e.g. no_quorum, "no quorum: hears nobody (tcp://a:1)"
  NodeId leader;              // as the last answer names it
  std::size_t endpoint = 0;   // of the last answer
  std::bitset<kEndpointsMax> asked;
  std::bitset<kEndpointsMax> answered;
};

// Endpoints are indices into Options::endpoints.
//
// Invariants:
//  1. `unanswered` counts the attempts that were sent and got no definite refusal.
//  2. If it is 0 and `is_result_lost` is false, no attempt had or will have an effect.
struct Request {
  Body body;
  std::function<void(Ended)> done;
  Clock::time_point deadline;
  Clock::time_point submitted_deadline;      // A slow handshake may move `deadline` beyond it.
  std::optional<std::size_t> only_endpoint;  // asks this node and no other
  Clock::duration attempt_timeout{};         // how long one node may be silent
  std::shared_ptr<ClusterTie> tie;           // may be null
  std::stop_token stop;                      // as in CallOptions

  Phase phase = Phase::backing_off;
  std::size_t endpoint = 0;                    // where it is queued or was sent
  std::optional<std::size_t> silent_endpoint;  // was asked before `endpoint` and did not answer
  std::size_t next_endpoint = 0;               // the first choice for the next attempt
  Clock::time_point since;                     // when it was queued or sent
  Clock::time_point resume_at;                 // the end of Phase::backing_off
  std::uint32_t attempts = 0;                  // that were sent
  std::uint64_t serial = 0;       // of the newest attempt, among all attempts of the client
  Clock::time_point advanced_at;  // when it was sent, or its node answered an earlier request
  Clock::time_point first_sent;
  std::uint32_t refusals = 0;  // since it last backed off
  std::uint32_t backoffs = 0;
  std::uint32_t unanswered = 0;
  bool is_result_lost = false;  // A node has said that it does not know the outcome.
  Answers answers;
  // Nodes that are not asked again: they are too old, or have pruned what the request needs. If no
  // other node is left, the request ends with `inability`.
  std::bitset<kEndpointsMax> unable;
  std::optional<Error> inability;
  // Nodes that said they are repairing or busy. Each may have what the others lack.
  std::bitset<kEndpointsMax> may_answer_later;
  // Nodes that were down, and failed the one try to connect before `inability` ends a read.
  std::bitset<kEndpointsMax> redialled;
  bool is_cluster_replaced = false;  // `inability` says so.

  // Whether it waits at its node for a change or a message.
  [[nodiscard]] bool is_poll() const { return wait_of(body) > Duration::zero(); }
  [[nodiscard]] bool is_write() const { return std::holds_alternative<Write>(body); }
  [[nodiscard]] bool is_admin() const { return std::holds_alternative<wire::AdminRequest>(body); }
  [[nodiscard]] std::size_t command_bytes() const {
    const auto* write = std::get_if<Write>(&body);
    return write == nullptr ? 0 : write->bytes.size();
  }
  // Reading through the log is a write that changes nothing.
  [[nodiscard]] bool changes_something() const {
    const auto* write = std::get_if<Write>(&body);
    return write != nullptr && !write->only_reads;
  }
  // Whether an attempt may have had, or may yet have, an effect.
  [[nodiscard]] bool may_have_effect() const { return unanswered > 0 || is_result_lost; }
  // Returns whether the outcome would be unknown if the request ended now, without a result.
  [[nodiscard]] bool is_unknown() const { return changes_something() && may_have_effect(); }
};

}  // namespace paxledger::client
