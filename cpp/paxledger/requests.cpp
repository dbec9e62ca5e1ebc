// Requests and their replies.
#include "client/bus/replies.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

std::shared_ptr<client::Replies> replies_of(ClientState& owner, const std::string& topic,
                                            const RequestOptions& options) {
  if (options.group) check_name("group", *options.group);
  return std::make_shared<client::Replies>(owner.core(), topic, options.group.value_or(""));
}

std::string reply_in(const client::Answer& answer, const std::string& context) {
  using enum client::Answer::Kind;
  const std::string& message = answer.outcome.message;
  const std::uint64_t number = answer.request.value();
  if (answer.kind == timed_out) throw ReplyTimeout(message, number, answer.is_taken);
  if (answer.kind == failed) throw RequestFailed(message, number, std::string(answer.value.view()));
  if (answer.kind == dropped) throw RequestDropped(message);
  check(answer.outcome, context);
  return std::string(answer.value.view());
}

}  // namespace

std::string Topic::request(std::string_view value, const RequestOptions& options) const {
  const auto replies = replies_of(*state_->owner, state_->name, options);
  const auto timeout = duration_of(options.timeout);
  const auto guards = state_->owner->guards({}, options.unguarded);
  const auto start = [&](const auto& done) { replies->request(value, timeout, done, guards); };
  return reply_in(client::await<client::Answer>(start), context_of("request", state_->name));
}

std::string Topic::reply_to(std::uint64_t request, const RequestOptions& options) const {
  const auto replies = replies_of(*state_->owner, state_->name, options);
  const auto timeout = duration_of(options.timeout);
  const auto start = [&](const auto& done) { replies->wait(Revision(request), timeout, done); };
  return reply_in(client::await<client::Answer>(start), context_of("reply_to", state_->name));
}

void Message::reply(std::string_view answer) {
  if (!claim) throw BadRequest("only a message of a group can get a reply");
  std::ignore = ClientState::owner_of(*claim).usable();
  run("reply: ", [&](const auto& done) { core_of(*this)->reply(answer, done); });
}

void Topic::serve(const std::function<std::string(Message&)>& handler,
                  const WorkOptions& options) const {
  // The client repeats a reply by itself, so the thread need not wait for it.
  const auto handle = [&handler](Message& message) {
    core_of(message)->reply(handler(message), client::ignore_outcome);
  };
  work(handle, options);
}

}  // namespace paxledger
