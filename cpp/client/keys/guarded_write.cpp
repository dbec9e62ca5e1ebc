#include "client/keys/guarded_write.hpp"

#include "client/transport/request.hpp"
#include "kv/transactions/transaction_results.hpp"

namespace paxledger::client {

std::string guarded(const kv::Condition& guard, std::string_view transaction) {
  return kv::TransactionWriter()
      .when(guard)
      .then({kv::Step::Kind::transaction, {}, transaction})
      .encode();
}

Result<std::string> KeyWrite::encode() const {
  if (auto fits = check_sizes(step.keys.from, step.value); !fits) return fits.error();
  if (step.lease != kNoLease && step.ttl_ms != 0) {
    return Error{ErrorCode::bad_request, "a put takes a lease or a time to live, not both"};
  }
  kv::TransactionWriter writer;
  if (if_revision) {
    writer.when({.keys = step.keys, .number = if_revision->value()})
        .otherwise({.keys = step.keys, .keys_only = true});
  }
  writer.then(step);
  if (!guard) return writer.encode();
  kv::TransactionWriter outer;
  outer.when(*guard);
  if (guard_lease != kNoLease) {
    outer.when({.target = kv::Condition::Target::lease,
                .keys = guard->keys,
                .number = guard_lease.value()});
  }
  return outer.then({kv::Step::Kind::transaction, {}, writer.encode()}).encode();
}

Outcome key_outcome(std::string_view transaction, Outcome outcome) {
  if (!outcome.ok()) return outcome;
  const auto all = kv::decode_results(transaction, outcome.value.view());
  if (!all) return {.code = all.error().code, .message = all.error().message};
  if (all->results.empty()) {
    return {.code = ErrorCode::session_expired, .message = "the lock is lost; nothing was written"};
  }
  const bool has_guard = all->results.front().step.kind == kv::Step::Kind::transaction;
  const kv::StepResult& write = has_guard ? all->results.front() : *all;
  const kv::StepResult& step = write.results.front();
  const bool removes =
      kv::Branches::of(write.step.value).then.front() == static_cast<char>(kv::Step::Kind::remove);
  if (!write.succeeded) {
    const auto found = step.decode_entries();
    outcome.code = found.empty() && removes ? ErrorCode::not_found : ErrorCode::compare_failed;
    outcome.revision = found.empty() ? Revision(0) : found.front().revision;
  } else if (removes && step.count == 0) {
    outcome.code = ErrorCode::not_found;
  }
  return outcome;
}

}  // namespace paxledger::client
