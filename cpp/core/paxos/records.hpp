// The records of the write-ahead log.
#pragma once

#include <cstdint>
#include <map>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "core/paxos/ballot.hpp"
#include "core/paxos/messages.hpp"

namespace paxledger::paxos {

// This node promises and accepts no ballot below this one.
struct PromiseRecord {
  Ballot ballot;
};

// `value` was accepted at `slot` under `ballot`. Implies the promise of `ballot`.
struct AcceptRecord {
  Ballot ballot;
  Slot slot;
  Value value;
};

using DurableRecord = std::variant<PromiseRecord, AcceptRecord>;

// The state after all records of a log.
struct DurableState {
  Ballot promised;
  std::map<Slot, AcceptedValue> accepted;  // the newest acceptance of each slot

  void replay(const DurableRecord& record);
  // Deletes the acceptances up to `through`: these slots are in blocks.
  void trim(Slot through);
};

}  // namespace paxledger::paxos
