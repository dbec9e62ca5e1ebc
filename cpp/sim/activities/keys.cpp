// Writes and reads of keys, which exercise sessions and retries. Besides those of
// sim/checks/write_check.hpp, the rules are:
//  - deadline: a call ends at most 20 ms after its deadline, unless its process was paused.
//  - read: a get returns what the key had at some moment of the call.
#include "client/keys/attempt.hpp"
#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

std::string draw_value_key(Program& program) {
  return std::string(kValuesPrefix) + std::to_string(program.prng().below(3));
}

Revision present_revision(const Model& model, const std::string& key) {
  const auto found = model.state().find(key);
  return Revision(found == model.state().end() ? 0 : found->second.revision);
}

void check_deadline(Program& program, Instant begun) {
  const Instant latest =
      begun + program.client().options().deadline + std::chrono::milliseconds(20);
  if (program.world().now() > latest && program.host().paused_until() <= begun) {
    program.report("deadline: a call ends more than 20 ms after its deadline");
  }
}

Async<ErrorCode> write_a_number(Program& program) {
  WriteCheck& check = program.observations().writes;
  const std::uint64_t number = check.next_number();
  const std::string key = draw_value_key(program);
  const std::string value = std::to_string(number);
  kv::Operation operation = kv::Put{key, value};
  if (program.prng().chance(1, 4)) {
    operation = kv::Put{key, value, present_revision(program.model(), key)};
  } else if (program.prng().chance(1, 2)) {
    operation = kv::Increment{kSumKey, static_cast<std::int64_t>(number)};
  }

  const Instant begun = program.world().now();
  const client::Outcome outcome = co_await program.execute(operation);
  check_deadline(program, begun);
  program.report(check.follow(program.model()));
  if (program.record("write", outcome)) {
    program.report(check.succeeded(number, outcome.revision.value()));
  } else if (!outcome.outcome_unknown) {
    check.refused(number);
  }
  co_return outcome.code;
}

}  // namespace

Async<void> write_a_key(Program& program) {
  if (program.prng().chance(5, 6)) {
    co_await write_a_number(program);
    co_return;
  }
  const std::string key = draw_value_key(program);
  const bool is_conditional = program.prng().chance(1, 2);
  const kv::Operation removal =
      kv::Remove{key, is_conditional ? present_revision(program.model(), key) : Revision(0)};
  const client::Outcome outcome = co_await program.execute(removal);
  program.record("delete", outcome);
}

Async<void> write_until_it_succeeds(Program& program) {
  while (true) {
    const ErrorCode code = co_await write_a_number(program);
    if (code == ErrorCode::ok || code == ErrorCode::too_large) co_return;
    co_await program.think();
  }
}

Async<void> run_a_transaction(Program& program) {
  client::Client& db = program.client();
  const std::vector<std::string> keys(1, std::string(kTransactionsKey));
  auto attempt = std::make_shared<client::Attempt>(std::vector<client::Guard>(),
                                                   db.now() + std::chrono::milliseconds(200),
                                                   client::CallOptions());
  const auto read = [&](const auto& done) { attempt->get_many(db, keys, done); };
  const auto commit = [&](const auto& done) { attempt->commit(db, done); };
  while (true) {
    const auto found = co_await program.call<Result<client::Entries>>(read);
    if (!program.record("read in a transaction", found)) co_return;
    const auto& item = found->items.front();
    const std::string next = std::to_string(item ? item->version + 1 : 1);
    attempt->write({kv::Step::Kind::put, {kTransactionsKey}, next});
    const client::Outcome outcome = co_await program.call(commit);
    program.record("transaction", outcome);
    if (!client::Attempt::needs_another(outcome)) co_return;
    attempt = attempt->next();
  }
}

Async<void> read_a_key(Program& program) {
  const std::string key = draw_value_key(program);
  const auto mode =
      program.prng().chance(1, 3) ? kv::Consistency::ledger : kv::Consistency::linearizable;
  const Model& model = program.model();
  std::set<std::optional<std::string>> possible;
  possible.insert(value_in(model.state(), key));
  const std::size_t changes_before = model.changes().size();
  const Instant begun = program.world().now();

  const auto get = [&](const auto& done) { program.client().get(key, mode, {}, done); };
  const client::Outcome outcome = co_await program.call(get);
  check_deadline(program, begun);
  const bool is_found = program.record_past("get", outcome.error(), Revision(model.revision()));
  if (!is_found && outcome.code != ErrorCode::not_found) co_return;

  for (const Model::Change& change : std::span(model.changes()).subspan(changes_before)) {
    if (change.key == key)
      possible.insert(change.item ? std::optional(change.item->value) : std::nullopt);
  }
  std::optional<std::string> found;
  if (outcome.ok()) found = outcome.value.view();
  if (!possible.contains(found)) {
    program.report("read: " + key + " did not have " + found.value_or("nothing") +
                   " during the call");
  }
}

}  // namespace paxledger::sim
