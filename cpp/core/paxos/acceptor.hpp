// The acceptor of Paxos: what this node has promised and accepted.
#pragma once

#include <cstddef>
#include <map>

#include "base/ids.hpp"
#include "base/state_hasher.hpp"
#include "core/paxos/ballot.hpp"
#include "core/paxos/hash_messages.hpp"
#include "core/paxos/messages.hpp"
#include "core/paxos/records.hpp"

namespace paxledger::paxos {

// Invariants:
//  1. promised() never falls (Paxos Made Simple §2.2, P1a).
//  2. An accepted value's ballot is never above promised().
//  3. accepted() holds no slot up to the last forget_through(): those are applied and in blocks.
//  4. All of accepted() is of the epoch that began last.
// After promise() or accept(), the caller must make the record durable before it sends the answer.
class Acceptor {
 public:
  // The most values in one report. The wire format allows 4096 entries in an array.
  static constexpr std::size_t kReportValuesMax = 1024;

  Acceptor() = default;
  explicit Acceptor(DurableState recovered);

  [[nodiscard]] Ballot promised() const { return promised_; }
  [[nodiscard]] const std::map<Slot, AcceptedValue>& accepted() const { return accepted_; }
  // The size of all values in accepted().
  [[nodiscard]] std::size_t accepted_bytes() const { return accepted_bytes_; }
  // Null if no value was accepted there.
  [[nodiscard]] const AcceptedValue* at(Slot slot) const;

  // Promises `ballot`. Returns false, and changes nothing, if a higher one was promised.
  bool promise(Ballot ballot);

  // Accepts `value`. Returns false, and changes nothing, if a higher ballot was promised.
  bool accept(Ballot ballot, Slot slot, Value value);

  // What was accepted from `first` on: up to `values_max` values and about `bytes_max` bytes, but
  // at least one value if there is one. Fills first, through, complete and accepted of a Promise.
  [[nodiscard]] Promise report(Ballot ballot, Slot first, std::size_t bytes_max,
                               std::size_t values_max = kReportValuesMax) const;

  void forget_through(Slot slot);

  // A membership change was applied. Forgets what was accepted above it in an earlier epoch: no
  // leader of that epoch can have decided it, because it would have had to apply the slot of the
  // change first. Promises nothing of an earlier epoch any more; the blocks make that durable.
  void begin_epoch(Epoch epoch);

  void hash_into(StateHasher& hasher) const {
    const auto& [promised, accepted, accepted_bytes] = *this;
    hasher.add(promised, accepted, accepted_bytes);
  }

 private:
  Ballot promised_;
  std::map<Slot, AcceptedValue> accepted_;
  std::size_t accepted_bytes_ = 0;
};

}  // namespace paxledger::paxos
