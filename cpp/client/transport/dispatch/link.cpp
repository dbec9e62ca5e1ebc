#include "client/transport/dispatch/link.hpp"

#include <algorithm>
#include <type_traits>

namespace paxledger::client {
namespace {

// The time doubles if the node fails again soon after it.
constexpr Duration kAvoidTime = std::chrono::seconds(10);
constexpr int kAvoidDoublingsMax = 5;
constexpr Duration kForgivenAfter = std::chrono::minutes(2);

wire::ClientRequest message_of(std::uint64_t id, const Request& request, Clock::time_point now) {
  // The node is told to give up a little earlier, so that its reason still arrives in time.
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(request.deadline - now);
  const auto budget =
      static_cast<std::uint32_t>(std::clamp<std::int64_t>(left.count() * 9 / 10, 1, 86'400'000));
  return std::visit(
      [&](const auto& body) -> wire::ClientRequest {
        if constexpr (std::is_same_v<std::decay_t<decltype(body)>, Write>) {
          return wire::ExecuteRequest{id, budget, body.bytes};
        } else {
          auto message = body;
          message.id = id;
          message.budget_ms = budget;
          return message;
        }
      },
      request.body);
}

}  // namespace

void Link::note_obstacle(const net::DialEvent& event) {
  using Kind = net::DialEvent::Kind;
  is_accepted_ = event.kind != Kind::resolving && event.kind != Kind::unresolved &&
                 event.kind != Kind::refused && event.kind != Kind::timed_out &&
                 event.kind != Kind::local_failure;
  // While a handshake is under way, how the one before it failed says more.
  const bool repeats_handshake = obstacle_ && (obstacle_->kind == Kind::not_zeromq ||
                                               obstacle_->kind == Kind::handshake_closed ||
                                               obstacle_->kind == Kind::user_refused);
  if (event.kind != Kind::accepted || !repeats_handshake) obstacle_ = event;
  if (event.kind == Kind::key_refused || event.kind == Kind::user_refused) is_key_refused_ = true;
  if (event.kind == Kind::not_zeromq) is_key_refused_ = false;
}

void Link::connected(Clock::time_point now) {
  state_ = State::up;
  is_key_refused_ = false;
  obstacle_.reset();
  other_cluster.clear();
  suspect_until_ = now;
}

void Link::disconnected() {
  state_ = State::down;
  forget_connection();
}

void Link::hang_up() {
  state_ = State::untried;
  obstacle_.reset();
  is_wanted_ = false;
  forget_connection();
}

void Link::forget_connection() {
  needs_old_forms = false;
  other_cluster.clear();
  queue.clear();
  cluster = ClusterCheck();
  polls.forget_connection();
  transfer.forget_connection();
}

void Link::avoid(Clock::time_point now) {
  if (is_avoided(now)) return;
  if (now - avoided_until_ > kForgivenAfter) avoidances_ = 0;
  avoided_until_ = now + kAvoidTime * (1 << avoidances_);
  avoidances_ = std::min(avoidances_ + 1, kAvoidDoublingsMax);
}

bool Link::send(std::uint64_t id, const Request& request, wire::RequestWriter& packet,
                Clock::time_point now) {
  if (!packet.add(message_of(id, request, now))) return false;
  if (backlog.requests++ == 0) {
    backlog.last_reply = now;
    transfer.restart();
  }
  backlog.bytes += request.command_bytes();
  return true;
}

void Link::give_up(const Request& request) {
  --backlog.requests;
  backlog.bytes -= request.command_bytes();
}

bool Link::is_idle() const {
  return backlog.requests == 0 && queue.empty() && polls.empty() && !cluster.holds_any();
}

void Link::park(RequestTable& requests, std::uint64_t id, Clock::time_point now) {
  --backlog.requests;
  polls.park(requests.extract(id), now);
}

void Link::unpark(RequestTable& requests, std::uint64_t id) {
  if (polls.empty()) return;
  RequestTable::Entry poll = polls.unpark(id);
  if (!poll) return;
  ++backlog.requests;
  requests.insert(std::move(poll));
}

std::vector<std::uint64_t> Link::unpark_all(RequestTable& requests, Clock::time_point due_by) {
  std::vector<std::uint64_t> ids = polls.due_by(due_by);
  for (const std::uint64_t id : ids) unpark(requests, id);
  return ids;
}

}  // namespace paxledger::client
