// A put or a delete of one key that needs a transaction: it has a lease, or a guard.
#pragma once

#include <optional>
#include <string>

#include "client/transport/client.hpp"
#include "kv/transactions/transaction.hpp"

namespace paxledger::client {

// Runs `transaction` only if the guard holds.
[[nodiscard]] std::string guarded(const kv::Condition& guard, std::string_view transaction);

struct KeyWrite {
  kv::Step step;
  std::optional<Revision> if_revision;
  std::optional<kv::Condition> guard;
  // If set, the key of the guard must have it too. A wiped cluster repeats keys and tokens.
  LeaseId guard_lease;

  // Errors: those of check_sizes(); bad_request, for a lease and a time to live.
  [[nodiscard]] Result<std::string> encode() const;
};

// The outcome of such a transaction, as that of a kv::Put or a kv::Remove. A guard that failed
// gives session_expired.
[[nodiscard]] Outcome key_outcome(std::string_view transaction, Outcome outcome);

}  // namespace paxledger::client
