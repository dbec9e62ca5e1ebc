#include "servers/zeromq/requests/requester.hpp"

#include <array>

#include "core/recipes/frames.hpp"
#include "servers/zeromq/logic/envelope.hpp"
#include "servers/zeromq/senders/sender.hpp"

namespace paxledger::zeromq {
namespace {

// With this many requests of one connection unanswered, the front stops reading it.
constexpr std::size_t kRequestsMax = 10'000;
// A DEALER may never read. Behind this much output, its replies are dropped, as a ROUTER does.
constexpr std::size_t kUnreadRepliesBytesMax = std::size_t{16} << 20;
// A socket that had a reply within this time probably has its next request on the way.
constexpr Duration kBusyAfterReply = std::chrono::milliseconds(200);

}  // namespace

Requester::Requester(Connection& connection, Services& services, Tally& tally, Publisher& publisher,
                     std::shared_ptr<client::Replies> replies)
    : connection_(connection),
      services_(services),
      tally_(tally),
      publisher_(publisher),
      replies_(std::move(replies)),
      replied_at_(services.loop.now()) {}

Requester::~Requester() {
  for (const auto& [number, request] : at_workers_) replies_->cancel(request.ticket);
}

bool Requester::accepts_input() const {
  const std::size_t unanswered = replies_ ? unstored_.size() + at_workers_.size() : 0;
  return !publisher_.backlog().is_full() && unanswered < kRequestsMax;
}

void Requester::on_event(zmtp::Event event, const zmtp::Decoder& decoder) {
  if (event != zmtp::Event::message && event != zmtp::Event::too_large) return;
  const zmtp::Frames frames = decoder.frames();
  const std::size_t body_at = envelope_size(frames, event == zmtp::Event::message);
  Request& request = unstored_.emplace_back();
  for (const std::string_view frame : frames.first(body_at)) {
    zmtp::append_frame(request.envelope, frame, true);
  }
  held_bytes_ += sizeof(Request) + request.envelope.size();

  std::string buffer;
  const auto value = value_of(event, frames.subspan(body_at), kv::kMessageBytesMax, tally_, buffer);
  if (value) {
    publisher_.add(*value, buffer,
                   callbacks_.guarded([this](Revision number) { on_stored(number); }));
  } else {
    request.is_refused = true;
    answer_refused();
  }
}

void Requester::on_stored(Revision number) {
  Request request = std::move(unstored_.front());
  unstored_.pop_front();
  if (replies_) {
    const auto answered = [this, number](const client::Answer& answer) {
      on_answer(number, answer);
    };
    request.ticket = replies_->wait(number, std::nullopt, callbacks_.posted(answered));
    at_workers_.emplace(number, std::move(request));
  } else {
    const std::string text = std::to_string(number.value());
    reply(request, std::array<std::string_view, 1>{text});
  }
  answer_refused();
}

void Requester::answer_refused() {
  while (!unstored_.empty() && unstored_.front().is_refused) {
    const Request request = std::move(unstored_.front());
    unstored_.pop_front();
    reply(request, std::array<std::string_view, 1>{"error: too large"});
  }
}

void Requester::on_answer(Revision number, const client::Answer& answer) {
  const auto found = at_workers_.extract(number);
  if (found.empty()) return;
  std::vector<std::string_view> frames;
  std::string error = "error: ";
  if (answer.kind == client::Answer::Kind::replied) {
    recipes::decode_frames(answer.value.view(), frames);
  } else {
    const bool has_own_error = answer.kind == client::Answer::Kind::failed && !answer.value.empty();
    error += has_own_error ? answer.value.view() : std::string_view(answer.outcome.message);
    frames = {error};
  }
  reply(found.mapped(), frames);
  connection_.resume();
}

void Requester::reply(const Request& request, zmtp::Frames frames) {
  held_bytes_ -= sizeof(Request) + request.envelope.size();
  replied_at_ = services_.loop.now();
  if (connection_.output_bytes() < kUnreadRepliesBytesMax) {
    zmtp::append_message(connection_.out().append(request.envelope), frames);
  } else {
    tally_.warn("unread", "dropped a reply, because the program does not read its replies");
  }
  // A REQ socket whose request gets no reply waits for ever. Right now, it has none on the way.
  if (is_draining_ && !is_waiting()) connection_.shut();
}

void Requester::drain() {
  is_draining_ = true;
  tick(services_.loop.now());
}

void Requester::tick(Instant now) {
  if (is_draining_ && !is_waiting() && now - replied_at_ >= kBusyAfterReply) connection_.shut();
}

}  // namespace paxledger::zeromq
