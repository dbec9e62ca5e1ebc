// Estimates what the keys that a command puts add to the memory of the data.
#pragma once

#include <cstdint>

#include "core/kv/state_keys.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/user.hpp"

namespace paxledger::engine {

// Returns what a put adds if its key is new; 0 for other accesses.
[[nodiscard]] inline std::uint64_t memory_needed(const kv::KeyAccess& access) {
  constexpr std::uint64_t kReceiptBytes = kv::kReceiptPrefix.size() + 56;
  if (access.kind != kv::KeyAccess::Kind::put || kv::is_system_key(access.key)) return 0;
  std::uint64_t entry = kv::Tree::memory_of({access.key, access.value});
  if (access.has_ttl || access.lease != kNoLease)
    entry += kv::Leases::kBytesEach + access.key.size();
  return entry + (access.receipt ? kv::Tree::memory_of({access.key, {}}) + kReceiptBytes : 0);
}

// Returns what all accesses need, less the entries that they replace in `tree`.
[[nodiscard]] std::uint64_t growth_in(const kv::Tree& tree, const kv::Operation& operation);

// Tells whether it deletes as much as it adds, apart from the small keys of locks and groups.
// Conditions or commands in flight may prove that wrong, so such commands have a limit too.
[[nodiscard]] bool helps_to_free(const kv::Tree& tree, const kv::Operation& operation,
                                 std::uint64_t growth);

}  // namespace paxledger::engine
