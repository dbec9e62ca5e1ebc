// Commands on their way from a follower to the leader, and their results on the way back.
//
// A follower cannot tell a lost Forward from a slow leader, and copies would bury a slow one. So it
// asks with a ForwardCheck, and sends the command again only if the leader lacks it.

#include <algorithm>
#include <utility>

#include "core/engine/replica_impl.hpp"

namespace paxledger::engine {

namespace {

std::uint32_t milliseconds_until(Instant when, Instant now) {
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(when - now).count();
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(left, 1, UINT32_MAX));
}

}  // namespace

// --- the follower ----------------------------------------------------------------------------

void Replica::Impl::forward(std::uint64_t id) {
  const NodeId next = way_to_leader();
  if (next == kNobody) return;  // waits
  const auto& request = *requests_.find(id);
  send(next, paxos::Forward{id, milliseconds_until(request.expires, now_), request.command});
  requests_.mark_forwarded(id, now_);
}

// Each call forwards a limited amount, so that the commands do not flood a new leader.
void Replica::Impl::forward_waiting() {
  if (requests_.empty() || way_to_leader() == kNobody) return;
  for (const std::uint64_t id : requests_.waiting(settings_.limits.catch_up_bytes)) forward(id);
}

void Replica::Impl::check_forwards() {
  const NodeId next = way_to_leader();
  if (requests_.empty() || next == kNobody) return;
  // An older program knows no ForwardCheck. Then only the client sends the command again.
  const auto peer = election_.peers().find(next);
  if (peer == election_.peers().end() || !peer->second.last.health) return;
  const auto due = requests_.take_due_checks(settings_.timing.resend_interval,
                                             links_.cleared_before(next, now_), now_);
  for (const std::uint64_t id : due) {
    const auto& request = *requests_.find(id);
    const CommandKey& key = request.key;
    send(next, paxos::ForwardCheck{id, request.copies, key.session.value(), key.sequence.value()});
    if (request.checks > 1) health_.watch(next, this_step());
    if (now_ - request.forwarded_at >= settings_.timing.election_timeout) {
      health_.suspect(next, 0, this_step());
    }
  }
}

void Replica::Impl::on(NodeId from, const paxos::ForwardMissing& message) {
  if (from != way_to_leader() || !requests_.mark_missing(message.id, message.copy)) return;
  // The checks arrive, and the larger command has been lost more than once.
  if (message.copy > 1) {
    health_.on_lost(from, requests_.find(message.id)->command.size(), this_step());
  }
}

void Replica::Impl::on(NodeId from, const paxos::ForwardReply& message) {
  const auto* request = requests_.find(message.id);
  if (request == nullptr) return;
  // Whether this reply is about the only copy that left this node.
  const bool definite = request->sends <= 1 && !request->was_proposed;
  const bool is_in_charge = from == election_.leader_ballot().node || from == health_.detour();
  if (is_refusal(message.code) && (message.code != ErrorCode::overloaded || !is_in_charge)) {
    requests_.mark_refused(message.id);  // `from` does not lead: wait for the next leader
    return;
  }
  if (message.code == ErrorCode::too_large && message.value.empty()) {
    const NodeId at_reserve(static_cast<NodeId::rep>(message.revision.value()));
    return refuse_growth(requests_.take(message.id)->origin, definite, at_reserve);
  }
  kv::CommandResult result{message.code, message.revision, message.value};
  if (result.has_refusal())
    result.reason = static_cast<Reason>(std::exchange(result.revision, {}).value());
  if (result.reason == Reason::message_limit) {
    return refuse_messages(requests_.take(message.id)->origin, definite,
                           std::string(message.value.view()));
  }
  // An earlier leader may have proposed its copy.
  if (message.code == ErrorCode::overloaded && !definite) result = {ErrorCode::timeout, {}, {}};
  if (result.code == ErrorCode::timeout || is_refusal(result.code)) {
    answer(requests_.take(message.id)->origin, result, {});
    return;
  }
  resolve(request->key, result);
}

// --- the leader, or a peer on the way to it --------------------------------------------------

void Replica::Impl::on(NodeId from, const paxos::Forward& message) {
  const RemoteOrigin origin{from, message.id};
  if (!serves(from)) return refuse(origin, ErrorCode::no_quorum, {});
  const Instant deadline = now_ + std::chrono::milliseconds(message.budget_ms);
  answer_or_add(origin, message.command, expiry(deadline, now_));
}

void Replica::Impl::on(NodeId from, const paxos::ForwardCheck& message) {
  const RemoteOrigin origin{from, message.id};
  const CommandKey key{SessionId(message.session), Sequence(message.sequence)};
  if (!serves(from) || requests_.holds(key, origin)) return;
  const auto result = applied_.store().known_result(key.session, key.sequence);
  if (!result) return send(from, paxos::ForwardMissing{message.id, message.copy});
  // The reply was lost, unless it is large and still on its way. The peer also gets the result when
  // it applies the command.
  if (!links_.is_sending(from, now_) || result->value.empty()) answer(origin, *result, {});
}

}  // namespace paxledger::engine
