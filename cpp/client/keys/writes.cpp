#include "client/keys/writes.hpp"

#include <algorithm>

#include "base/utf8.hpp"
#include "client/transport/request.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::client {
namespace {

// Wraps a transaction into one that runs it only if the guard holds.
std::string behind_guard(const Guard& guard, std::string_view transaction) {
  using enum kv::Condition::Target;
  kv::TransactionWriter writer;
  // No key is created at the highest revision.
  const bool has_ended = guard.has_ended && *guard.has_ended;
  const std::uint64_t token = has_ended ? UINT64_MAX : guard.token.value();
  writer.when({.target = created, .keys = {guard.key}, .number = token});
  for (const std::string& key : guard.absent_keys) writer.when({.target = count, .keys = {key}});
  if (guard.lease != kNoLease) {
    writer.when({.target = lease, .keys = {guard.key}, .number = guard.lease.value()});
  }
  return writer.then({kv::Step::Kind::transaction, {}, transaction}).encode();
}

// Turns a failed guard into its error, and otherwise hides the guards' choices.
Outcome without_guards(Outcome outcome, const std::vector<Guard>& guards) {
  if (!outcome.ok() || guards.empty()) return outcome;
  const Result<void> held = check_guards(guards, outcome.value.view());
  if (!held) return Outcome::of(held.error());
  ByteReader in(outcome.value.view());
  const kv::Choices choices = in.sized();
  if (choices.find('\0') == kv::Choices::npos) return outcome;
  std::string results;
  append_sized(results, choices.substr(guards.size()));
  outcome.value = SharedBytes(results.append(in.rest()));
  return outcome;
}

// Runs a transaction whose branches have one step. Outcome::count is that of the step. The step of
// `otherwise` reads the key, whose revision then comes with compare_failed.
void commit_step(Client& client, const std::string& transaction, const WriteTerms& terms,
                 const CallOptions& call, const Written& done) {
  commit(client, transaction, terms, call, [transaction, done](ReceiptOutcome end) {
    if (!end.put.ok()) return done(std::move(end));
    const auto result = kv::decode_results(transaction, end.put.value.view());
    if (!result) return done({Outcome::of(result.error())});
    end.put.count = result->results.front().count;
    if (!result->succeeded) {
      const auto found = result->results.front().decode_entries();
      end.put.code = ErrorCode::compare_failed;
      end.put.revision = found.empty() ? Revision(0) : found.front().revision;
    }
    done(std::move(end));
  });
}

std::string mismatch(std::string_view key, Revision found, Revision expected) {
  const auto name = [](Revision revision) {
    return "revision " + std::to_string(revision.value());
  };
  return "key " + in_quotes(key) +
         (found == Revision(0) ? " does not exist" : " has " + name(found)) + ", expected " +
         (expected == Revision(0) ? "that it does not exist" : name(expected));
}

Detached commit_after_check(Client& client, std::string transaction, WriteTerms terms,
                            CallOptions call, Written done) {
  std::vector<RangeDeletion> deletions = std::exchange(terms.deletions, {});
  Outcome checked = co_await check_spares_topics_and_locks(client, std::move(deletions), call);
  if (!checked.ok()) co_return done({std::move(checked)});
  commit(client, std::move(transaction), terms, call, done);
}

}  // namespace

std::string guarded(const std::vector<Guard>& guards, std::string transaction) {
  for (auto guard = guards.rbegin(); guard != guards.rend(); ++guard) {
    transaction = behind_guard(*guard, transaction);
  }
  return transaction;
}

// The *choices* of a result say which branch each nested transaction took. Those of the guards come
// first.
Result<void> check_guards(const std::vector<Guard>& guards, std::string_view results) {
  const std::size_t failed = kv::choices_of(results).find('\0');
  if (failed < guards.size()) return guards[failed].lost;
  return {};
}

void commit(Client& client, std::string transaction, const WriteTerms& terms,
            const CallOptions& call, const Written& done) {
  // An invalid transaction needs no check: the client refuses it below, with the better reason.
  if (!terms.deletions.empty() && kv::check_transaction(transaction)) {
    commit_after_check(client, std::move(transaction), terms, call, done);
    return;
  }
  transaction = guarded(terms.guards, std::move(transaction));
  const auto finish = [guards = terms.guards, done](ReceiptOutcome end) {
    end.put = without_guards(std::move(end.put), guards);
    done(std::move(end));
  };
  if (!terms.messages.empty()) {
    invariant(!terms.verifier, "no interface offers a receipt for a transaction with messages");
    const std::string body = terms.messages.encode(transaction);
    return client.execute(kv::Append{body}, call, [finish](Outcome outcome) {
      if (outcome.ok()) {
        const auto published = kv::Append::Published::of(outcome.value.view(), {}, 0);
        outcome.value = SharedBytes::copy_of(published.results);
      }
      finish({std::move(outcome)});
    });
  }
  if (terms.verifier) {
    return put_with_receipt(terms.verifier, kv::Transaction{transaction}, terms.receipt_file, call,
                            finish);
  }
  client.commit(transaction, call, [finish](Outcome outcome) { finish({std::move(outcome)}); });
}

void write_key(Client& client, const kv::Step& step, std::optional<Revision> if_revision,
               const WriteTerms& terms, const CallOptions& call, const Written& done) {
  const std::string_view key = step.keys.from;
  if (auto fits = check_sizes(key, step.value); !fits) return done({Outcome::of(fits.error())});
  const bool removes = step.kind == kv::Step::Kind::remove;
  // The plain commands also work in cluster version 1.
  const bool is_plain = step.lease == kNoLease && step.ttl_ms == 0 && terms.guards.empty() &&
                        !(removes && terms.verifier);
  const Revision expected = if_revision.value_or(Revision(0));
  const auto finish = [=, name = std::string(key)](ReceiptOutcome end) {
    Outcome& write = end.put;
    const bool differs = write.code == ErrorCode::compare_failed && write.reason == Reason::none;
    if (differs) write.message = mismatch(name, write.revision, expected);
    if (removes && !is_plain && write.count == 0 && (differs || write.ok()))
      write.code = ErrorCode::not_found;
    done(std::move(end));
  };
  if (is_plain) {
    const kv::Put put{key, step.value, if_revision};
    if (terms.verifier)
      return put_with_receipt(terms.verifier, put, terms.receipt_file, call, finish);
    return client.execute(removes ? kv::Operation(kv::Remove{key, expected}) : put, call,
                          [finish](Outcome outcome) { finish({std::move(outcome)}); });
  }
  kv::TransactionWriter writer;
  if (if_revision) {
    writer.when({.keys = step.keys, .number = expected.value()})
        .otherwise({.keys = step.keys, .keys_only = true});
  }
  commit_step(client, writer.then(step).encode(), terms, call, finish);
}

void increment(Client& client, const kv::Increment& wanted, std::uint64_t ttl_ms,
               const std::vector<Guard>& guards, const CallOptions& call,
               const Client::Callback& done) {
  if (ttl_ms == 0 && guards.empty()) return client.execute(wanted, call, done);
  const std::string amount = std::to_string(wanted.amount);
  const kv::Step step{.kind = kv::Step::Kind::put,
                      .keys = {wanted.key},
                      .value = amount,
                      .ttl_ms = ttl_ms,
                      .increments = true};
  const auto finish = [done](ReceiptOutcome end) {
    Outcome& outcome = end.put;
    if (outcome.ok()) {
      const SharedBytes entries = kv::first_entries(outcome.value);
      ByteReader in(entries.view());
      outcome.value = SharedBytes::copy_of(kv::read_entry(in).value);
    }
    done(std::move(outcome));
  };
  commit(client, kv::TransactionWriter().then(step).encode(), {.guards = guards}, call, finish);
}

void remove_range(Client& client, const kv::KeyRange& range, const WriteTerms& terms,
                  const CallOptions& call, const Written& done) {
  const kv::Step remove{kv::Step::Kind::remove, kv::Keys::of(range)};
  commit_step(client, kv::TransactionWriter().then(remove).encode(), terms, call, done);
}

std::string in_quotes(std::string_view key) {
  const bool is_text = key.size() <= 64 && utf8_length(key) == key.size() &&
                       std::ranges::none_of(key, [](unsigned char byte) { return byte < ' '; });
  return "'" + (is_text ? std::string(key) : printable(key)) + "'";
}

}  // namespace paxledger::client
