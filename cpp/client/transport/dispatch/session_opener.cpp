#include "client/transport/dispatch/session_opener.hpp"

#include <algorithm>

#include "base/invariant.hpp"

namespace paxledger::client {

SessionOpener::SessionOpener(const Options& options, std::string public_key, Host& host)
    : ttl_(options.session_ttl),
      deadline_(options.deadline),
      public_key_(std::move(public_key)),
      host_(&host) {}

bool SessionOpener::admit(std::uint64_t id, Request& request, Clock::time_point now) {
  if (waiting_.empty() && has_room(now)) {
    give_sequence(std::get<Write>(request.body));
    return true;
  }
  if (waiting_.empty()) earlier_answers_ = {};  // Those answers were for earlier writes.
  request.phase = Phase::needs_session;
  waiting_.push_back(id);
  return false;
}

std::optional<std::uint64_t> SessionOpener::release_next(RequestTable& requests,
                                                         Clock::time_point now) {
  while (!waiting_.empty() && has_room(now)) {
    const std::uint64_t id = waiting_.front();
    waiting_.pop_front();
    Request* const request = requests.find(id);
    if (request == nullptr || request->phase != Phase::needs_session) continue;
    give_sequence(std::get<Write>(request->body));
    return id;
  }
  return std::nullopt;
}

bool SessionOpener::tick(const RequestTable& requests) {
  while (!waiting_.empty() && !requests.contains(waiting_.front())) waiting_.pop_front();
  return !waiting_.empty();
}

void SessionOpener::give_sequence(Write& write) {
  invariant(is_open(), "only an open session gives out sequences");
  const Sequence sequence = session_.take();
  write.set_session(session_.id(), sequence, session_.acknowledged());
  write.cluster = cluster_;
}

std::optional<Request> SessionOpener::open(const RequestTable& requests, RequestIds& ids,
                                           Clock::time_point now) {
  // A session that may have expired takes no new writes: they would have an unknown outcome.
  if (is_open() && !is_fresh(now) && session_.is_idle()) drop_session();
  if (state_ != State::none || is_closed_) return std::nullopt;
  state_ = State::opening;
  opening_id_ = ids.next();

  const auto ttl = std::chrono::duration_cast<std::chrono::milliseconds>(ttl_);
  Write write(kv::OpenSession{static_cast<std::uint64_t>(ttl.count()), public_key_});
  write.set_session(SessionId(host_->random()), {}, {});

  Request request;
  request.body = std::move(write);
  request.answers = std::exchange(earlier_answers_, {});
  request.deadline = now + deadline_;
  // A node must say why it cannot open the session while the calls that wait still listen.
  for (const std::uint64_t id : waiting_) {
    if (const Request* const call = requests.find(id))
      request.deadline = std::min(request.deadline, call->deadline);
  }
  return request;
}

std::optional<SessionOpener::Denial> SessionOpener::end_opening(Answers answers,
                                                                const wire::ClientReply& reply) {
  opening_id_ = 0;
  Error error{ErrorCode::bad_request, "the node gave an answer of a wrong kind"};
  if (const auto* const value = std::get_if<wire::ValueReply>(&reply)) {
    const SessionId id = kv::decode_session_id(value->value.view());
    if (value->code == ErrorCode::ok && id != SessionId(0)) {
      state_ = State::open;
      session_ = Session(id);
      return std::nullopt;
    }
    if (value->code != ErrorCode::ok) error = {value->code, value->message};
  }
  state_ = State::none;
  earlier_answers_ = std::move(answers);
  if (is_closed_ || is_refusal(error.code) || error.code == ErrorCode::timeout) return std::nullopt;
  return Denial{std::move(error), std::exchange(waiting_, {})};
}

const Answers& SessionOpener::answers_to(const Request& request,
                                         const RequestTable& requests) const {
  if (request.phase != Phase::needs_session) return request.answers;
  const Request* const opening = requests.find(opening_id_);
  return opening == nullptr ? earlier_answers_ : opening->answers;
}

// A result of a command proves that the session was open when the command was applied.
void SessionOpener::note_result(const Request& request, ErrorCode code) {
  const auto* const write = std::get_if<Write>(&request.body);
  const bool was_applied =
      code == ErrorCode::ok || code == ErrorCode::not_found || code == ErrorCode::compare_failed;
  if (write == nullptr || !was_applied) return;
  if (write->order) write->order->has_succeeded = code == ErrorCode::ok;
  if (write->sender == kv::Sender::opener || is_in_session(*write))
    used_at_ = std::max(used_at_, request.first_sent);
}

void SessionOpener::settle(const Request& request) {
  const auto* const write = std::get_if<Write>(&request.body);
  if (write != nullptr && write->sequence != Sequence(0) && is_in_session(*write))
    session_.settle(write->sequence);
}

std::optional<Error> SessionOpener::take_expiry(Request& request) {
  auto* const write = std::get_if<Write>(&request.body);
  if (write == nullptr || write->sequence == Sequence(0))
    return Error{ErrorCode::bad_request, "the node knows no session where none was named"};
  leave_session(*write);
  if (request.changes_something()) {
    // Another copy may have been applied before the session ended (invariant 3).
    request.is_result_lost = true;
    return Error{ErrorCode::timeout, "the session expired before an answer came"};
  }
  return std::nullopt;
}

void SessionOpener::leave_session(Write& write) {
  if (is_in_session(write)) drop_session();
  write.session = SessionId(0);
  write.sequence = Sequence(0);
}

void SessionOpener::drop_session() {
  session_ = Session();
  state_ = State::none;
}

void SessionOpener::close() {
  is_closed_ = true;
  waiting_.clear();
}

}  // namespace paxledger::client
