// Finds the revision at which a mass deletion begins, within seconds that also have writes.
//
// A tally does not tell the order of its changes, so this searches by counting parts of its
// revisions. No value is read.
#pragma once

#include <cstdint>
#include <functional>

#include "core/kv/changes/tally.hpp"

namespace paxledger::client {

inline constexpr std::uint64_t kMassDeletionMin = 5;  // keys

struct DividedTally {
  kv::Tally before;    // may be empty
  kv::Tally deletion;  // with all later changes
};

// Counts those changes of the tally that came after the first revision, up to the second.
using CountChanges = std::function<Result<kv::Tally>(Revision, Revision)>;

// A deletion of many keys per request begins after the last write before it. One of single keys
// may alternate with writes, so it begins with the first deletion.
// Precondition: `whole` has a deletion. Errors: those of `count`.
[[nodiscard]] Result<DividedTally> divide_at_deletion(const kv::Tally& whole,
                                                      const CountChanges& count);

}  // namespace paxledger::client
