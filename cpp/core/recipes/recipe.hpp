// Locks are made of transactions, leases and watches (docs/spec/recipes.md). A
// recipe says which request comes next, and sends none. So the client
// (client/coordination/hold.hpp) and the simulator run the same code.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/kv/topics/keys.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::recipes {

// A key that is this client's while its lease lasts.
struct Claim {
  std::string key;
  Revision token;  // the revision that created the key
  LeaseId lease;
  Revision message;  // its number, if it is the claim of a message

  // Returns a condition that holds as long as the key is this client's.
  [[nodiscard]] kv::Condition guard() const {
    return {kv::Condition::Target::created, kv::Condition::Relation::equal, {key}, token.value()};
  }
};

// What to do next, in this order.
struct Move {
  std::optional<kv::KeyRange> awaited;  // wait for a change here, above the last result
  std::string transaction;              // run it, and pass its results on; empty: the end
};

class Recipe {
 public:
  virtual ~Recipe() = default;

  // Returns the first transaction. Calling it again gives up the claim, and starts over.
  [[nodiscard]] std::string begin();
  // Reads the results of the last transaction, and returns what to do next.
  // Errors: compare_failed, if it must start over; bad_request, if foreign keys are in the way.
  [[nodiscard]] Result<Move> take(std::string_view results, Revision revision);

  // The claim has a lease as soon as its key exists. The caller must renew that lease.
  [[nodiscard]] const Claim& claim() const { return claim_; }
  [[nodiscard]] std::uint64_t ttl_ms() const { return ttl_ms_; }

  // What to do if a transaction gets no answer.
  enum class OnFailure : std::uint8_t { give_up, start_over, repeat };
  [[nodiscard]] virtual OnFailure on_failure() const = 0;

 protected:
  explicit Recipe(std::uint64_t ttl_ms) : ttl_ms_(ttl_ms) {}
  virtual std::string first() = 0;
  virtual Result<Move> next(const kv::StepResult& result, Revision revision) = 0;

  Claim claim_;

 private:
  std::uint64_t ttl_ms_;
  std::string transaction_;  // whose results come next
};

// Checks the name of a lock, a topic or a group. Errors: bad_request.
[[nodiscard]] Result<void> check_name(std::string_view what, std::string_view name);

using kv::number_in;
using kv::numbered_keys;

// Returns whether the key belongs to a lock, a group or a retention. Clients must write such keys
// in order to delete others.
[[nodiscard]] bool is_bookkeeping(std::string_view key);

}  // namespace paxledger::recipes
