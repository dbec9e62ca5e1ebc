// The keys under which the tree holds the rest of the replicated state. No command writes them.
// docs/spec/proof-format.md describes their values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kStatePrefix = "\xffpaxledger/state/";
inline constexpr std::string_view kCountersKey = "\xffpaxledger/state/counters";
inline constexpr std::string_view kEngineKey = "\xffpaxledger/state/engine";
// The cluster version as a u32. Absent in the first one.
inline constexpr std::string_view kVersionKey = "\xffpaxledger/state/version";
inline constexpr std::string_view kLastLeaseKey = "\xffpaxledger/state/last_lease";
// A number follows these: a height, a lease, a revision, a session and a node.
inline constexpr std::string_view kChainPrefix = "\xffpaxledger/state/chain/";
inline constexpr std::string_view kLeasePrefix = "\xffpaxledger/state/lease/";
inline constexpr std::string_view kReceiptPrefix = "\xffpaxledger/state/receipt/";
inline constexpr std::string_view kSessionPrefix = "\xffpaxledger/state/session/";
inline constexpr std::string_view kSignerPrefix = "\xffpaxledger/state/signer/";

// A session and a sequence follow (core/kv/sessions/kept_values.hpp).
inline constexpr std::string_view kResultPrefix = "\xffpaxledger/state/result/";
inline constexpr std::string_view kResultLimitKey = "\xffpaxledger/state/result_limit";

// The prefix and 8 bytes, big-endian, so that keys sort as their numbers do.
[[nodiscard]] std::string numbered_key(std::string_view prefix, std::uint64_t number);
[[nodiscard]] std::uint64_t number_of(std::string_view key);

// The record of a write whose client wants a proof of it. By the next checkpoint the key itself may
// have another value.
//
//   receipt := timestamp:u64 height:u64 SHA-256(value) key
//
// For a transaction, `value` is its writes (core/kv/transactions/transaction_results.hpp). `key` is
// kTransactionReceiptKey, which no put can have, and a prefix of all keys that it wrote.
struct Receipt {
  Timestamp timestamp;  // of the block
  Height height;
  Digest value;
  std::string key;
};
inline constexpr std::string_view kTransactionReceiptKey = "\xffpaxledger/state/transaction/";
// One more removes the oldest.
inline constexpr std::size_t kReceiptsMax = 16'384;

[[nodiscard]] std::string encode_receipt(const Receipt& receipt);
[[nodiscard]] std::optional<Receipt> parse_receipt(std::string_view value);

}  // namespace paxledger::kv
