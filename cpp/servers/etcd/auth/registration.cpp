#include "servers/etcd/auth/registration.hpp"

#include "base/try.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::etcd {
namespace {

// Returns an empty value if the entry is absent.
Async<Result<std::string>> read_state_entry(Backend& backend, const std::string& key) {
  const SharedBytes read(kv::TransactionWriter().then({.keys = {key}}).encode());
  const ViewOptions options;
  const client::Outcome outcome = co_await backend.view(read, options);
  if (!outcome.ok()) co_return outcome.error();
  const SharedBytes entries = kv::first_entries(outcome.value);
  ByteReader in(entries.view());
  co_return std::string(kv::read_entry(in).value);
}

// Returns whether nothing is left to do.
Async<Result<bool>> try_to_register(Backend& backend) {
  const std::string version_key(kv::kVersionKey);
  CO_ASSIGN_OR_RETURN(version, co_await read_state_entry(backend, version_key));
  if (ByteReader(version).id<Version>() < kv::RegisterFront::need().version) co_return false;
  const std::string record_key = kv::owner_key(backend.own_key());
  CO_ASSIGN_OR_RETURN(record, co_await read_state_entry(backend, record_key));
  if (!record.empty()) co_return true;

  // begin() fails while the front is locked, and so keeps refused commands out of the ledger.
  CO_RETURN_IF_ERROR(co_await backend.begin());
  const kv::Operation registration = kv::RegisterFront{};
  const client::Outcome outcome = co_await backend.execute(registration);
  const bool only_reads =
      outcome.code == ErrorCode::unauthorized && outcome.reason != Reason::front_locked;
  co_return outcome.ok() || only_reads;
}

}  // namespace

Detached register_front(Backend& backend) {
  const Duration pause = std::chrono::seconds(1);
  for (;;) {
    const auto is_done = co_await try_to_register(backend);
    if (is_done && *is_done) co_return;
    co_await pause_for(backend.loop(), pause);
  }
}

}  // namespace paxledger::etcd
