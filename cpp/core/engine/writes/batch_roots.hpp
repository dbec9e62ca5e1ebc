// Hashes large commands of several batches at once (docs/decisions/0066).
//
// A batch has room for only one or a few large commands, which would leave most lanes empty. So the
// batches that are accepted at the next slots are hashed together with it. No result depends on it.
#pragma once

#include <map>
#include <optional>

#include "core/engine/writes/batch.hpp"
#include "core/ledger/sha256_lanes.hpp"
#include "core/paxos/acceptor.hpp"

namespace paxledger::engine {

// Invariant: a root is only given for the very bytes that were hashed. Another value than the
// accepted one may be chosen.
class BatchRoots {
 public:
  explicit BatchRoots(bool is_on = ledger::are_lanes_faster()) : is_on_(is_on) {}

  // Returns the ops root of the batch that is applied at `slot`, or nothing if the caller can
  // compute it just as quickly.
  [[nodiscard]] std::optional<Digest> root_of(Slot slot, const Batch& batch,
                                              const paxos::Acceptor& acceptor);
  [[nodiscard]] std::size_t size() const { return hashed_.size(); }

 private:
  void hash_ahead(Slot slot, const Batch& batch, const paxos::Acceptor& acceptor);

  bool is_on_;
  std::map<Slot, Batch> hashed_;  // at most one for each lane
};

}  // namespace paxledger::engine
