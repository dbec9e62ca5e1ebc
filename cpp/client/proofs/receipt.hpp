// A receipt proves a write to anybody who has the keys of the cluster, without a node.
//
//   file := "paxledger/receipt/1\n" value:str proof
//
// For a transaction, `value` is its writes (core/kv/transactions/transaction_results.hpp), and the
// magic ends in 2. The proof (core/kv/tree/proof.hpp) is that of the one key receipt/REVISION,
// without consistency hashes.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/proofs/verifier.hpp"

namespace paxledger::client {

inline constexpr std::string_view kReceiptMagic = "paxledger/receipt/1\n";

inline constexpr std::string_view kTransactionReceiptMagic = "paxledger/receipt/2\n";

// The receipt of a transaction has version 3 if one of its writes is an increment, because readers
// of version 2 take that step for damage.
inline constexpr std::string_view kIncrementReceiptMagic = "paxledger/receipt/3\n";

struct ProvenWrite {
  std::string key;    // empty for a transaction
  std::string value;  // of a transaction: its writes, which are well-formed
  Revision revision;
  Height height;  // of its block
  Timestamp time;
  ledger::Checkpoint checkpoint;
};

// Errors: unverified.
[[nodiscard]] Result<ProvenWrite> verify_receipt(std::string_view receipt,
                                                 const ledger::ClusterKeys& keys);

struct ReceiptOutcome {
  Outcome put;
  Result<void> receipt;  // an error only if the put succeeded, which its message says
  std::string bytes;     // of the receipt
};

// Runs a put or a transaction, then fetches its receipt, verifies it and writes it to `file`, if
// there is one. A transaction that changes nothing has no receipt. The deadline is for each
// request.
void put_with_receipt(const std::shared_ptr<Verifier>& verifier, const kv::Operation& operation,
                      const std::optional<std::filesystem::path>& file, const CallOptions& call,
                      std::function<void(ReceiptOutcome)> done);

}  // namespace paxledger::client
