// The conditions and operations of Client::commit, and its result.
//
//   using namespace paxledger;
//   Commit result = db.commit({.when = {op::revision("owner") == 0},
//                              .then = {op::put("owner", "web-1")},
//                              .otherwise = {op::get("owner")}});
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#pragma GCC visibility push(default)
namespace paxledger {

// A key with its value and its place in the history.
struct Entry {
  std::string key;
  std::string value;
  std::uint64_t revision = 0;  // of the key's last change
  std::uint64_t height = 0;    // of the chain that was read
  // The revision of its first put since it was absent, and the number of puts since then. Both are
  // 0 after a `ledger` read.
  std::uint64_t created = 0;
  std::uint64_t version = 0;
  std::uint64_t lease = 0;  // 0: none
};

namespace op {

// One key; or the keys from `start` on and below `stop`, where an empty `stop` is above all keys.
struct Keys {
  Keys(std::string key) : start(std::move(key)) {}  // NOLINT: implicit
  Keys(const char* key) : start(key) {}             // NOLINT: implicit
  Keys(std::string first, std::string end) : start(std::move(first)), stop(std::move(end)) {}

  std::string start;
  std::optional<std::string> stop;
};
Keys prefix(const std::string& prefix);
inline Keys range(std::string start, std::string stop) {
  return {std::move(start), std::move(stop)};
}
// All keys, also those of topics and locks. To remove an empty prefix instead is refused.
inline Keys all() {
  return {std::string(1, '\0'), ""};  // no key is empty
}

// For a range, it must hold for each key. Without a key, numbers are 0 and no value compares.
struct Condition {
  enum class Target : std::uint8_t { value = 1, revision, created, version, count, lease };
  enum class Relation : std::uint8_t { equal = 1, unequal, less, at_most, greater, at_least };
  Target target;
  Relation relation;
  Keys keys;
  std::uint64_t number = 0;
  std::string value{};
  bool as_bytes = false;  // see op::bytes
};

// What a condition is about. Compare it with a number, or a value with bytes.
template <class Operand>
struct Subject {
  Condition::Target target;
  Keys keys;
  bool as_bytes = false;

  Condition operator==(Operand other) const {
    return with(Condition::Relation::equal, std::move(other));
  }
  Condition operator!=(Operand other) const {
    return with(Condition::Relation::unequal, std::move(other));
  }
  Condition operator<(Operand other) const {
    return with(Condition::Relation::less, std::move(other));
  }
  Condition operator<=(Operand other) const {
    return with(Condition::Relation::at_most, std::move(other));
  }
  Condition operator>(Operand other) const {
    return with(Condition::Relation::greater, std::move(other));
  }
  Condition operator>=(Operand other) const {
    return with(Condition::Relation::at_least, std::move(other));
  }

 private:
  Condition with(Condition::Relation relation, std::uint64_t number) const {
    return {target, relation, keys, number};
  }
  Condition with(Condition::Relation relation, std::string bytes) const {
    return {target, relation, keys, 0, std::move(bytes), as_bytes};
  }
};

// Values are ordered as bytes, so "10" < "9". To order one against a number throws BadRequest.
inline Subject<std::string> value(Keys keys) {
  return {Condition::Target::value, std::move(keys)};
}
// The same without that refusal.
inline Subject<std::string> bytes(Keys keys) {
  return {Condition::Target::value, std::move(keys), true};
}
inline Subject<std::uint64_t> revision(Keys keys) {
  return {Condition::Target::revision, std::move(keys)};
}
inline Subject<std::uint64_t> created(Keys keys) {
  return {Condition::Target::created, std::move(keys)};
}
inline Subject<std::uint64_t> version(Keys keys) {
  return {Condition::Target::version, std::move(keys)};
}
inline Subject<std::uint64_t> count(Keys keys) {
  return {Condition::Target::count, std::move(keys)};
}
inline Subject<std::uint64_t> lease(Keys keys) {
  return {Condition::Target::lease, std::move(keys)};
}
inline Condition exists(Keys keys) {
  return count(std::move(keys)) > 0;
}
inline Condition missing(Keys keys) {
  return count(std::move(keys)) == 0;
}

// `then` runs if all conditions hold, else `otherwise`. No key is written twice. All conditions,
// also nested ones, see the state before the transaction; reads see its earlier writes.
template <class Step>
struct BranchesOf {  // a template, because an Operation can contain it
  std::vector<Condition> when{};
  std::vector<Step> then{};
  std::vector<Step> otherwise{};
};
struct Operation;
using Branches = BranchesOf<Operation>;

struct Options {
  bool previous = false;  // of a put or a remove: return the entries that it replaces
  // Options of a get.
  bool reverse = false;
  bool keys_only = false;
  bool count = false;  // count all keys of the range, also beyond the limit
  std::optional<std::uint32_t> limit{};
  // Options of a put, as in WriteOptions.
  std::uint64_t lease = 0;
  std::optional<std::chrono::duration<double>> ttl{};
  bool numbered = false;  // append the revision to the key, in 20 digits
  // Of a remove of a range: also take their keys, which no undo brings back. Else BadRequest.
  bool topics_and_locks = false;
};

struct Operation {
  enum class Kind : std::uint8_t { put = 1, remove, get, commit, increment };
  Kind kind;
  Keys keys;
  std::string value{};
  Options options{};
  Branches nested{};
};

inline Operation put(std::string key, std::string value, Options options = {}) {
  return {Operation::Kind::put, std::move(key), std::move(value), options};
}
// Adds to a number, as Client::increment does. Its result has one entry, whose value is the sum.
// Only the option `ttl` applies, and only if this creates the key.
inline Operation increment(std::string key, std::int64_t amount = 1, Options options = {}) {
  return {Operation::Kind::increment, std::move(key), std::to_string(amount), options};
}
inline Operation remove(Keys keys, Options options = {}) {
  return {Operation::Kind::remove, std::move(keys), {}, options};
}
inline Operation get(Keys keys, Options options = {}) {
  return {Operation::Kind::get, std::move(keys), {}, options};
}
inline Operation commit(Branches nested) {
  return {Operation::Kind::commit, "", {}, {}, std::move(nested)};
}

// The result of one operation.
struct Result {
  std::vector<Entry> entries;  // found, replaced, or incremented
  std::uint64_t count = 0;     // keys that were found or removed
  bool more = false;           // the range has further keys
  // The outcome of a nested transaction.
  bool succeeded = false;
  std::vector<Result> results;
};

}  // namespace op

struct Commit {
  bool succeeded = false;           // all conditions held
  std::uint64_t revision = 0;       // of its changes; without any, the newest at that moment
  std::vector<op::Result> results;  // one for each operation that ran
};

}  // namespace paxledger
#pragma GCC visibility pop
