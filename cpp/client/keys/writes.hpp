// Writes with all their options: conditions, leases, guards and receipts.
#pragma once

#include <atomic>

#include "client/keys/likely_mistakes.hpp"
#include "client/proofs/receipt.hpp"
#include "core/kv/topics/commands.hpp"
#include "core/kv/transactions/transaction.hpp"

namespace paxledger::client {

// A condition that fences a write. It holds while the key is the one that was created at `token`.
struct Guard {
  std::string key;
  Revision token;
  LeaseId lease;  // if set, the key must have it too: a wiped cluster repeats keys and tokens
  Error lost;     // A write fails with this if the guard does not hold.
  // The messages of a range share their key, which stays until the last is settled. So the guard of
  // a message also fails if one of these keys exists, or if the flag is set when the write is made.
  std::vector<std::string> absent_keys;
  std::shared_ptr<const std::atomic<bool>> has_ended;
};

struct WriteTerms {
  std::vector<Guard> guards;
  std::shared_ptr<Verifier> verifier;  // if set, it fetches a receipt
  std::optional<std::filesystem::path> receipt_file;
  // commit() also acknowledges and publishes these messages. That excludes a receipt.
  kv::AppendWriter messages;
  // commit() first checks these ranges of its transaction, which takes further requests.
  std::vector<RangeDeletion> deletions;
};

using Written = std::function<void(ReceiptOutcome)>;

// Wraps a transaction into one that runs it only if all guards hold.
[[nodiscard]] std::string guarded(const std::vector<Guard>& guards, std::string transaction);
// Returns the error of the guard that has failed, according to the results of such a transaction.
[[nodiscard]] Result<void> check_guards(const std::vector<Guard>& guards, std::string_view results);

// Runs a transaction, as Client::commit() does. The results do not show the guards.
void commit(Client& client, std::string transaction, const WriteTerms& terms,
            const CallOptions& call, const Written& done);

// Puts or deletes one key. It ends as a kv::Put or a kv::Remove does.
void write_key(Client& client, const kv::Step& step, std::optional<Revision> if_revision,
               const WriteTerms& terms, const CallOptions& call, const Written& done);

// The value of the outcome is the sum. If `ttl_ms` is not 0, a key that this creates expires.
void increment(Client& client, const kv::Increment& wanted, std::uint64_t ttl_ms,
               const std::vector<Guard>& guards, const CallOptions& call,
               const Client::Callback& done);

// Outcome::count is the number of keys that were deleted.
void remove_range(Client& client, const kv::KeyRange& range, const WriteTerms& terms,
                  const CallOptions& call, const Written& done);

// Quotes a key or a name for an error message, and escapes it unless it is a short text.
[[nodiscard]] std::string in_quotes(std::string_view key);

}  // namespace paxledger::client
