#include "servers/zeromq/requests/requester.hpp"

namespace paxledger::zeromq {
namespace {

// With this many requests of one connection unanswered, the front stops reading it.
constexpr std::size_t kRequestsMax = 10'000;
// It also stops at this much memory. Only long envelopes take that much.
constexpr std::size_t kRequesterBytesMax = std::size_t{64} << 20;
// Beyond this many, a connection keeps only the callers that wait for a reply.
constexpr std::size_t kIdleCallersMax = 8;
// A socket that had a reply within this time probably has its next request on the way.
constexpr Duration kBusyAfterReply = std::chrono::milliseconds(200);
// A new REQ socket with an old id would take an old reply for that to its first request. So the
// front first waits this long for such a request.
constexpr Duration kNewRequestWithin = std::chrono::milliseconds(500);

}  // namespace

Requester::Requester(Connection& connection, CallerParts& parts, RoutingIds& routing_ids)
    : connection_(connection),
      parts_(parts),
      routing_ids_(routing_ids),
      routing_id_(connection.peer().routing_id),
      replied_at_(parts.entry.services.loop.now()) {
  if (!routing_id_.empty()) routing_ids_.add(routing_id_, *this);
}

Requester::~Requester() {
  if (!routing_id_.empty()) routing_ids_.remove(routing_id_, *this, std::move(callers_));
}

bool Requester::accepts_input() const {
  std::size_t unanswered = 0;
  for (const Caller& caller : callers_) unanswered += caller.unanswered();
  return !parts_.publisher.is_full() && unanswered < kRequestsMax &&
         bytes_of(callers_) < kRequesterBytesMax;
}

void Requester::on_event(zmtp::Event event, const zmtp::Decoder& decoder) {
  if (event != zmtp::Event::message && event != zmtp::Event::too_large) return;
  const zmtp::Frames frames = decoder.frames();
  // ZMQ_PROBE_ROUTER sends one empty frame first. A REQ socket has no other use for that message.
  const bool is_first = !std::exchange(has_read_message_, true);
  const bool is_empty = event == zmtp::Event::message && frames.size() == 1 && frames[0].empty();
  if (is_empty && (is_first || is_req())) return;

  // A REQ socket that asks no longer waits for an earlier reply.
  if (!std::exchange(has_asked_, true) && is_req()) callers_.clear();
  if (callers_.empty()) {
    callers_.emplace_back(parts_);
    attach_callers();
  }
  callers_.front().ask(event, frames, connection_.peer().type);
}

void Requester::inherit(Callers callers) {
  if (is_req() && has_asked_) return;
  callers_.splice(callers_.end(), callers);
  if (callers_.size() > kIdleCallersMax)
    callers_.remove_if([](const Caller& caller) { return !caller.is_waiting(); });
  if (is_req()) {
    attach_at_ = parts_.entry.services.loop.now() + kNewRequestWithin;
  } else {
    attach_callers();
  }
}

// A machine that has given up the connection answers with a reset.
void Requester::test_link() {
  if (connection_.peer().has_commands && connection_.can_write())
    zmtp::append_ping(connection_.out(), {});
}

void Requester::attach_callers() {
  attach_at_.reset();
  for (Caller& caller : callers_) caller.outbox().attach(connection_, [this] { on_sent(); });
}

void Requester::on_output_empty() {
  for (Caller& caller : callers_) caller.outbox().send();
}

void Requester::on_sent() {
  replied_at_ = parts_.entry.services.loop.now();
  // A REQ socket whose request gets no reply waits for ever. Right now, it has none on the way.
  if (is_draining_ && !is_any_waiting(callers_)) connection_.shut();
  connection_.resume();
}

void Requester::drain() {
  is_draining_ = true;
  tick(parts_.entry.services.loop.now());
}

void Requester::tick(Instant now) {
  if (attach_at_ && now >= *attach_at_) attach_callers();
  if (is_draining_ && !is_any_waiting(callers_) && now - replied_at_ >= kBusyAfterReply)
    connection_.shut();
}

}  // namespace paxledger::zeromq
