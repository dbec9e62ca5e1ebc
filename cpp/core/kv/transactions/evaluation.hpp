// Runs transactions. As in etcd:
//  1. All conditions, also nested ones, see the state before the transaction.
//  2. A get sees the writes of earlier steps.
//  3. No key is put twice, or put and deleted. So a key has one change per revision.
//  4. A transaction that fails changes nothing.
#pragma once

#include <cstddef>
#include <string_view>

#include "core/kv/transactions/write_transaction.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

// Limits on the work of one transaction, and of all transactions of one block together. They are
// part of the replicated behaviour: changing one needs a cluster version.
inline constexpr ReadWork kTransactionWorkMax{100'000, std::size_t{4} << 20};
inline constexpr ReadWork kBlockWorkMax{8 * kTransactionWorkMax.keys,
                                        8 * kTransactionWorkMax.bytes};

// The limit on ReadWork::levels, for views and from cluster version 3 on. One range always fits.
// Once a block has passed this many levels, its further transactions may pass none.
inline constexpr std::uint64_t kDeepLevelsMax = 250'000;

// The value of the result is that of core/kv/transactions/transaction_results.hpp, or after a
// failure that of core/kv/commands/refusal.hpp. Precondition of both: check_transaction() accepts
// the bytes.
[[nodiscard]] CommandResult evaluate(std::string_view transaction, WriteTransaction& writes);

struct Viewed {
  CommandResult result;
  ReadWork work;
  bool more = false;  // a range has further keys, or steps were left out
};
// Evaluates a transaction without writes. If `page_bytes` is not 0, the results end at about that
// size, after at least one entry.
[[nodiscard]] Viewed evaluate(std::string_view transaction, const Tree& tree,
                              std::size_t page_bytes);

}  // namespace paxledger::kv
