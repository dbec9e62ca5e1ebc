// Transactions: conditions, and steps for when all hold and for when one does not.
//
//   transaction := when:str then:str otherwise:str                  str := length:u32 bytes
//   when        := { target:u8 relation:u8 keys ( value:str | number:u64 ) }*
//   then        := otherwise := step*
//   step        := 1:u8 flags:u8 key:str value:str [ number:u64 ]    put
//                | 2:u8 flags:u8 keys                               delete
//                | 3:u8 flags:u8 keys limit:u32                     get
//                | 4:u8 0:u8 transaction:str
//   keys        := 0:u8 key:str | 1:u8 from:str to:str
//   flags       := the sum of 1 (previous), 2 (reverse), 4 (keys only), 8 (count),
//                  16 (the number is a lease), 32 (it is a time to live in milliseconds),
//                  64 (numbered) and 128 (increments)
//
// Nothing here owns its bytes but TransactionWriter.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/byte_reader.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/kv/key_range.hpp"

namespace paxledger::kv {

// The limits count all branches of one transaction. Its bytes are limited as those of a value.
inline constexpr std::size_t kTransactionPartsMax = 16'384;  // conditions and steps
inline constexpr std::size_t kTransactionRangesMax = 512;
inline constexpr std::size_t kTransactionDepthMax = 128;
inline constexpr std::uint32_t kNoLimit = UINT32_MAX;

// A condition on a range must hold for each key. Without a key, numbers are 0 and no value
// compares.
struct Condition {
  // `count` is the number of keys; of one key, 0 or 1.
  enum class Target : std::uint8_t { value = 1, revision, created, version, count, lease };
  enum class Relation : std::uint8_t { equal = 1, unequal, less, at_most, greater, at_least };

  Target target = Target::revision;
  Relation relation = Relation::equal;
  Keys keys;
  std::uint64_t number = 0;
  std::string_view value;
};

struct Step {
  enum class Kind : std::uint8_t { put = 1, remove, get, transaction };

  Kind kind = Kind::get;
  Keys keys;
  std::string_view value;  // of a put; or the nested transaction
  bool previous = false;   // of a put or a delete: return the entries that it replaces
  // Only a get has these fields.
  bool reverse = false;
  bool keys_only = false;
  bool count = false;  // all keys of the range, not only those within the limit
  std::uint32_t limit = kNoLimit;
  // Only a put has these fields.
  LeaseId lease;
  std::uint64_t ttl_ms = 0;  // instead: the key gets a lease of its own
  bool numbered = false;     // the key is with_number() of the revision
  // The put adds the number in `value` to that of the key, and its result is the new entry. A key
  // that exists keeps its lease, and `ttl_ms` is for a new one. It takes no other option.
  bool increments = false;

  [[nodiscard]] bool writes() const { return kind == Kind::put || kind == Kind::remove; }
  [[nodiscard]] bool has_result() const {
    return kind == Kind::remove || kind == Kind::get || previous || increments;
  }
};

// The prefix and 20 decimal digits, so that such keys sort in the order of their puts.
inline constexpr std::size_t kNumberDigits = 20;
[[nodiscard]] std::string with_number(std::string_view prefix, Revision revision);

// The three lists of a transaction, still encoded.
struct Branches {
  std::string_view when;
  std::string_view then;
  std::string_view otherwise;

  static Branches of(std::string_view transaction) {
    ByteReader in(transaction);
    return {in.sized(), in.sized(), in.sized()};
  }
};

// Both fail the reader if the bytes are malformed.
Condition read_condition(ByteReader& in);
Step read_step(ByteReader& in);
void append_step(std::string& out, const Step& step);

// Errors: bad_request; too_large, which names the limit.
[[nodiscard]] Result<void> check_transaction(std::string_view transaction);

// Tells whether a step of any branch increments.
[[nodiscard]] bool has_increments(std::string_view transaction);

// Whether the conditions of the transactions on the way held: one byte each, in the order of the
// steps. Empty if all held.
using Choices = std::string_view;

// Calls `visit` for the steps that ran, but not for nested transactions themselves.
void for_each_step(std::string_view transaction, Choices choices,
                   const std::function<void(const Step&)>& visit);

// E.g. "revision" and "<=".
[[nodiscard]] std::string_view to_string(Condition::Target target);
[[nodiscard]] std::string_view to_string(Condition::Relation relation);

// Encodes a transaction. Copies what it is given.
class TransactionWriter {
 public:
  TransactionWriter& when(const Condition& condition);
  TransactionWriter& then(const Step& step) { return append_step(then_, step), *this; }
  TransactionWriter& otherwise(const Step& step) { return append_step(otherwise_, step), *this; }

  [[nodiscard]] std::size_t size() const {
    return 12 + when_.size() + then_.size() + otherwise_.size();
  }
  [[nodiscard]] std::string encode() const;

 private:
  std::string when_;
  std::string then_;
  std::string otherwise_;
};

}  // namespace paxledger::kv
