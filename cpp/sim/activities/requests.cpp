// All programs send requests to one topic, and serve them as one group.
//
// sim/checks/bus_check.hpp has what the rule `reply` says about the keys. Beyond that, a requester
// gets the one reply that is stored, or the error of the dead letter, also if it asks much later.
// After the faults a request gets its answer.
#include "client/bus/member.hpp"
#include "client/bus/replies.hpp"
#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

Async<void> prepare_requests(Program& program) {
  const client::Topic topic(kRequestTopic);
  const auto add = [&](const auto& done) {
    topic.edit_group(program.client(), kServingGroup, {}, done);
  };
  const client::Outcome added = co_await program.call(add);
  if (!program.record("add group", added)) co_return;
  const auto retain = [&](const auto& done) {
    topic.retain(program.client(), {.until_acked = true}, done);
  };
  const client::Outcome retained = co_await program.call(retain);
  if (program.record("retain", retained)) program.observations().are_requests_prepared = true;
}

// Returns what is wrong with an answer, or nothing.
std::string fault_of(const client::Answer& answer, const BusCheck::Request& request) {
  using Kind = client::Answer::Kind;
  const std::string value(answer.value.view());
  if (answer.kind == Kind::dropped) return "is said to get no reply";
  if (answer.kind == Kind::replied &&
      (request.reply != value || !value.starts_with(request.value + "/"))) {
    return "gets the reply " + value + ", which is not its own";
  }
  if (answer.kind == Kind::failed && !request.dead.value_or("").ends_with('"' + value + "\"]")) {
    return "fails with " + value + ", which is not the error of its dead letter";
  }
  if (answer.is_taken == true && !request.was_taken) return "is said to be taken";
  return {};
}

// Returns whether the request has ended.
bool check_answer(Program& program, const client::Answer& answer) {
  using Kind = client::Answer::Kind;
  if (answer.request == Revision(0)) return program.record("request", answer.outcome);
  const char* const operation = answer.kind == Kind::failed ? "failed request" : "reply";
  const bool has_ended = answer.kind == Kind::replied || answer.kind == Kind::failed;
  program.record_past(operation, has_ended ? Error{ErrorCode::ok} : answer.outcome.error(),
                      answer.request);
  const BusCheck::Request& request =
      updated_bus_check(program).requests().at(answer.request.value());
  if (const std::string fault = fault_of(answer, request); !fault.empty()) {
    program.report("reply: request " + std::to_string(answer.request.value()) + " " + fault);
  }
  return has_ended;
}

// Sends a new request, or asks again for the reply to any earlier one.
void begin_request(Program& program, client::Replies& replies,
                   const client::Replies::Callback& done) {
  constexpr std::size_t kOpenMax = 8;  // The model is slow with many keys.
  Prng& prng = program.prng();
  const BusCheck& check = updated_bus_check(program);
  const Duration timeout = std::chrono::milliseconds(prng.below(1500));
  if (check.requests().empty() || (check.open_requests() < kOpenMax && prng.chance(2, 3))) {
    replies.request(std::to_string(program.observations().writes.next_number()), timeout, done);
    return;
  }
  const auto index = static_cast<std::ptrdiff_t>(prng.below(check.requests().size()));
  replies.wait(Revision(std::next(check.requests().begin(), index)->first), timeout, done);
}

// Each attempt gives another reply, so that a second one shows.
void handle_request(Program& program, client::Message& request) {
  const std::string attempt =
      std::string(request.value()) + "/" + std::to_string(request.attempt());
  request.see();
  if (request.number().value() % 8 == 0) {
    return request.settle({.kind = client::Verdict::Kind::failed, .error = "no " + attempt},
                          client::ignore_outcome);
  }
  request.reply(attempt, client::ignore_outcome);
  program.record("serve", client::Outcome());
}

}  // namespace

// The waits begin at different times, and share one watch.
Async<void> send_requests(Program& program) {
  if (!program.observations().are_requests_prepared) {
    co_await prepare_requests(program);
    co_return;
  }
  const std::string_view group = program.prng().chance(1, 2) ? kServingGroup : "";
  const auto replies = std::make_shared<client::Replies>(program.client(), kRequestTopic, group);
  const auto answers = std::make_shared<std::vector<client::Answer>>();
  const std::size_t count = program.prng().between(1, 4);
  for (std::size_t begun = 0; begun < count; ++begun) {
    begin_request(program, *replies,
                  [answers](const client::Answer& answer) { answers->push_back(answer); });
    co_await program.sleep(30);
  }
  while (answers->size() < count) co_await program.sleep(20);
  for (const client::Answer& answer : *answers) check_answer(program, answer);
}

Async<void> request_until_it_is_answered(Program& program) {
  for (bool has_ended = false; !has_ended;) {
    co_await program.think();
    if (!program.observations().are_requests_prepared) {
      co_await prepare_requests(program);
      continue;
    }
    const auto replies = std::make_shared<client::Replies>(program.client(), kRequestTopic);
    const auto request = [&](const auto& done) {
      replies->request(std::to_string(program.observations().writes.next_number()), {}, done);
    };
    const client::Answer answer = co_await program.call<client::Answer>(request);
    has_ended = check_answer(program, answer);
  }
  program.observations().answered_programs.insert(program.number());
}

Async<void> serve_requests(Program& program) {
  Prng& prng = program.prng();
  const client::MemberSettings settings{
      .ttl_ms = has_tiny_window(program) ? kLongLeaseMs : prng.between(300, 900),
      .attempts_max = 2,
      .concurrency = prng.chance(1, 2) ? 2U : 0U,
      .keeps_in_outage = prng.chance(1, 2)};
  const auto member =
      client::Member::open(program.client(), kRequestTopic, kServingGroup, settings);
  while (program.observations().answered_programs.size() < program.profile().programs.count) {
    const auto wanted = std::make_shared<client::Fetch>();
    wanted->count = prng.between(1, 2);
    const Duration max_wait = std::chrono::milliseconds(prng.below(300));
    const auto fetch = [&](const auto& done) { member->fetch(wanted, max_wait, done); };
    const client::Outcome outcome = co_await program.call(fetch);
    if (!program.record("fetch", outcome)) co_await program.think();
    for (const auto& request : wanted->messages) {
      const std::uint64_t work_ms = !program.is_finishing() && prng.chance(1, 5) ? 600 : 1;
      co_await program.sleep(work_ms);
      handle_request(program, *request);
    }
  }
  const auto close = [&](const auto& done) { member->close(done); };
  co_await program.call(close);
}

}  // namespace paxledger::sim
