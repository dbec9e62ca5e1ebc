#include "servers/zeromq/requests/caller.hpp"

#include <algorithm>

#include "servers/zeromq/requests/stored_value.hpp"

namespace paxledger::zeromq {
namespace {

// About what a request takes here and in its wait, without its envelope.
constexpr std::size_t kWaitingRequestBytes = 512;

}  // namespace

Caller::~Caller() {
  for (const auto& [number, request] : at_workers_) parts_.replies->cancel(request.ticket);
}

void Caller::ask(zmtp::Event event, zmtp::Frames frames, zmtp::SocketType type) {
  const std::size_t body_at = envelope_size(frames, event == zmtp::Event::message);
  Request& request = unstored_.emplace_back(Request{.serial = ++last_serial_});
  // A REQ socket would take a further reply for that to its next request.
  request.takes_further_replies = type == zmtp::SocketType::dealer && parts_.replies != nullptr;
  for (const std::string_view frame : frames.first(body_at)) {
    zmtp::append_frame(request.envelope, frame, true);
  }
  request_bytes_ += kWaitingRequestBytes + request.envelope.size();

  const EntryParts& entry = parts_.entry;
  const bool is_verbatim = request.takes_further_replies && body_at != 1 &&
                           entry.services.worker_topics.contains(entry.settings.topic);
  std::string buffer;
  const auto value = stored_value(event, frames.subspan(is_verbatim ? 0 : body_at), is_verbatim,
                                  entry.tally, buffer);
  if (value) {
    const auto stored = [this, serial = request.serial](Revision number) {
      on_stored(serial, number);
    };
    parts_.publisher.add(*value, callbacks_.guarded(stored));
  } else {
    request.is_refused = true;
    answer_refused();
  }
}

void Caller::on_stored(std::uint64_t serial, Revision number) {
  while (unstored_.front().serial != serial) refuse_first();
  Request request = std::move(unstored_.front());
  unstored_.pop_front();
  if (parts_.replies) {
    const auto answered = [this, number](const client::Answer& answer) {
      on_answer(number, answer);
    };
    if (request.takes_further_replies) parts_.further.expect(number);
    request.ticket = parts_.replies->wait(number, std::nullopt, callbacks_.posted(answered));
    at_workers_.emplace(number, std::move(request));
  } else {
    reply(std::move(request), SharedBytes(std::to_string(number.value())));
  }
  answer_refused();
}

void Caller::answer_refused() {
  while (!unstored_.empty() && unstored_.front().is_refused) refuse_first();
}

// The publisher passes over a request that damage to the journal has taken.
void Caller::refuse_first() {
  Request request = std::move(unstored_.front());
  unstored_.pop_front();
  const std::string cause =
      request.is_refused ? "too large" : "the front's journal has lost the request";
  reply(std::move(request), SharedBytes("error: " + cause));
}

void Caller::on_answer(Revision number, const client::Answer& answer) {
  const auto found = at_workers_.extract(number);
  if (found.empty()) return;
  Request& request = found.mapped();
  if (answer.kind != client::Answer::Kind::replied) {
    const bool has_own_error = answer.kind == client::Answer::Kind::failed && !answer.value.empty();
    std::string error = "error: ";
    error += has_own_error ? answer.value.view() : std::string_view(answer.outcome.message);
    return reply(std::move(request), SharedBytes(std::move(error)));
  }
  reply(request, answer.value, client::StoredReply{number, 0, answer.stored_at});
  if (!request.takes_further_replies) return;
  const std::size_t bytes = request.envelope.size();
  auto deliver = [this, envelope = std::move(request.envelope)](
                     const client::StoredReply& stored, const std::optional<SharedBytes>& value) {
    outbox_.add(envelope, value, stored);
  };
  parts_.further.follow(number, callbacks_.guarded(std::move(deliver)), bytes);
}

void Caller::reply(Request request, SharedBytes value, std::optional<client::StoredReply> stored) {
  request_bytes_ -= kWaitingRequestBytes + request.envelope.size();
  outbox_.add(std::move(request.envelope), std::move(value), stored);
}

std::size_t bytes_of(const Callers& callers) {
  std::size_t bytes = 0;
  for (const Caller& caller : callers) bytes += caller.bytes();
  return bytes;
}

bool is_any_waiting(const Callers& callers) {
  return std::ranges::any_of(callers, &Caller::is_waiting);
}

}  // namespace paxledger::zeromq
