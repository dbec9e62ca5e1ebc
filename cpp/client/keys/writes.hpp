// Writes with all their options: conditions, leases, guards and receipts.
#pragma once

#include "client/proofs/receipt.hpp"
#include "kv/transactions/transaction.hpp"

namespace paxledger::client {

// Holds while a key is the one that was created at `token`.
struct Guard {
  std::string key;
  Revision token;
  LeaseId lease;  // if set, the key must have it too: a wiped cluster repeats keys and tokens
  Error lost;     // for when it does not hold
};

struct WriteTerms {
  std::vector<Guard> guards;
  std::shared_ptr<Verifier> verifier;  // if set, it fetches a receipt
  std::optional<std::filesystem::path> receipt_file;
  std::string publications;  // of commit(), as a list of kv::Publication; not with a receipt
};

using Written = std::function<void(ReceiptOutcome)>;

// As Client::commit(). The results do not show the guards.
void commit(Client& client, std::string transaction, const WriteTerms& terms,
            const CallOptions& call, const Written& done);

// A put or a delete of one key. It ends as a kv::Put or a kv::Remove does.
void write_key(Client& client, const kv::Step& step, std::optional<Revision> if_revision,
               const WriteTerms& terms, const CallOptions& call, const Written& done);

// Outcome::count is the number of keys that were deleted.
void remove_range(Client& client, const kv::KeyRange& range, const WriteTerms& terms,
                  const CallOptions& call, const Written& done);

// A key or a name in a message.
[[nodiscard]] std::string in_quotes(std::string_view key);

}  // namespace paxledger::client
