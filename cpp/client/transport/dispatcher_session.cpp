// The session, which makes it safe to send a write more than once.
//
// The cluster keeps the result of each sequence of a session, and answers a second copy with it.
// The first write opens the session. Nothing keeps an idle one alive: after half of its time to
// live, the next write opens a new one. An expired session has lost its results, so a write that
// was sent in it ends with an unknown outcome, and is never sent in another.
#include <algorithm>
#include <utility>

#include "client/transport/dispatcher.hpp"

namespace paxledger::client {

using std::chrono::duration_cast;
using std::chrono::milliseconds;

void Dispatcher::need_session(std::uint64_t id, Clock::time_point now) {
  Request& request = requests_.at(id);
  if (session_is_fresh(now) && waiting_.empty() && session_.has_room()) {
    give_sequence(std::get<Write>(request.body));
    dispatch(id, now);
    return;
  }
  if (waiting_.empty()) session_answers_ = {};  // those were for earlier writes
  request.phase = Phase::needs_session;
  waiting_.push_back(id);
  open_session(now);
  release_waiting(now);
}

void Dispatcher::open_session(Clock::time_point now) {
  // A session that may have expired takes no new writes: they would have an unknown outcome.
  if (session_state_ == SessionState::open && !session_is_fresh(now) && session_.is_idle()) {
    session_ = Session();
    session_state_ = SessionState::none;
  }
  if (session_state_ != SessionState::none || closing_) return;
  session_state_ = SessionState::opening;

  const auto ttl = duration_cast<milliseconds>(options_.session_ttl);
  Write write(kv::OpenSession{static_cast<std::uint64_t>(ttl.count()), public_key_});
  write.set_session(SessionId(host_->random()), {}, {});

  Request request;
  request.body = std::move(write);
  request.answers = std::exchange(session_answers_, {});
  request.deadline = now + options_.deadline;
  // So that a node says why it cannot open the session while the calls that wait still listen.
  for (const std::uint64_t id : waiting_) {
    const auto call = requests_.find(id);
    if (call != requests_.end()) {
      request.deadline = std::min(request.deadline, call->second.deadline);
    }
  }
  opening_ = add(std::move(request), now);
  dispatch(opening_, now);
}

void Dispatcher::session_opened(Answers answers, const wire::ClientReply& reply,
                                Clock::time_point now) {
  opening_ = 0;
  wire::ValueReply value =
      failure(ErrorCode::bad_request, "the node gave an answer of a wrong kind");
  if (const auto* given = std::get_if<wire::ValueReply>(&reply)) {
    const SessionId id = kv::decode_session_id(given->value.view());
    if (given->code == ErrorCode::ok && id != SessionId(0)) {
      session_state_ = SessionState::open;
      session_ = Session(id);
      ++counters_.sessions_opened;
      counters_.set_up_at = now;
      return;  // finish() releases what waits
    }
    if (given->code != ErrorCode::ok) value = *given;
  }
  session_state_ = SessionState::none;
  session_answers_ = std::move(answers);
  if (closing_) return;
  if (is_refusal(value.code) || value.code == ErrorCode::timeout) return;  // tick() tries again
  // The cluster will never open it, so the others need not wait.
  for (const std::uint64_t id : std::exchange(waiting_, {})) {
    if (requests_.contains(id)) fail(id, {value.code, value.message}, now);
  }
}

void Dispatcher::release_waiting(Clock::time_point now) {
  while (session_is_fresh(now) && !waiting_.empty() && session_.has_room()) {
    const std::uint64_t id = waiting_.front();
    waiting_.pop_front();
    const auto found = requests_.find(id);
    if (found == requests_.end() || found->second.phase != Phase::needs_session) continue;
    give_sequence(std::get<Write>(found->second.body));
    dispatch(id, now);
  }
}

void Dispatcher::give_sequence(Write& write) {
  invariant(session_state_ == SessionState::open, "only an open session gives out sequences");
  const Sequence sequence = session_.take();
  write.set_session(session_.id(), sequence, session_.acknowledged());
  write.cluster = session_cluster_;
}

// A result of a command proves that the session was open when the command was applied.
void Dispatcher::session_was_used(const Request& request, ErrorCode code) {
  const auto* write = std::get_if<Write>(&request.body);
  const bool was_applied =
      code == ErrorCode::ok || code == ErrorCode::not_found || code == ErrorCode::compare_failed;
  if (write == nullptr || !was_applied) return;
  const bool opened = write->sender == kv::Sender::opener;
  if (opened || is_in_session(*write)) {
    session_used_ = std::max(session_used_, request.first_sent);
  }
}

void Dispatcher::session_expired(std::uint64_t id, Clock::time_point now) {
  Request& request = requests_.at(id);
  auto* write = std::get_if<Write>(&request.body);
  if (write == nullptr || write->sequence == Sequence(0)) {
    fail(id, {ErrorCode::bad_request, "the node knows no session where none was named"}, now);
    return;
  }
  drop_session_of(*write);
  if (request.changes_something()) {
    // Another copy may have been applied before the session ended, so it is never sent again in a
    // new one.
    request.is_result_lost = true;
    fail(id, {ErrorCode::timeout, "the session expired before an answer came"}, now);
    return;
  }
  move_to_new_session(id, now);
}

void Dispatcher::drop_session_of(const Write& write) {
  if (!is_in_session(write)) return;
  session_ = Session();
  session_state_ = SessionState::none;
}

void Dispatcher::move_to_new_session(std::uint64_t id, Clock::time_point now) {
  Request& request = requests_.at(id);
  Write& write = std::get<Write>(request.body);
  end_attempt(request);
  write.session = SessionId(0);
  write.sequence = Sequence(0);
  need_session(id, now);
}

}  // namespace paxledger::client
