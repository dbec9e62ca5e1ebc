#include "core/engine/writes/key_growth.hpp"

#include <algorithm>

#include "core/recipes/recipe.hpp"

namespace paxledger::engine {
namespace {

// As memory_needed() counts it.
std::uint64_t memory_held(const kv::Tree& tree, const kv::KeyAccess& access) {
  const auto entry = tree.find(access.key);
  if (!entry) return 0;
  const bool frees_lease = entry->lease != kNoLease && !access.is_computed;
  return kv::Tree::memory_of(*entry) +
         (frees_lease ? kv::Leases::kBytesEach + access.key.size() : 0);
}

}  // namespace

std::uint64_t growth_in(const kv::Tree& tree, const kv::Operation& operation) {
  std::uint64_t growth = 0;
  kv::for_each_access(operation, [&](const kv::KeyAccess& access) {
    const std::uint64_t needed = memory_needed(access);
    if (needed == 0) return;
    growth += needed - std::min(needed, access.to ? 0 : memory_held(tree, access));
  });
  return growth;
}

bool helps_to_free(const kv::Tree& tree, const kv::Operation& operation, std::uint64_t growth) {
  constexpr std::size_t kSmallValueBytesMax = 1024;
  if (kv::traits_of(operation).helps_to_free) return true;
  int ranges_left = 4;  // each may be deep
  std::uint64_t exempt_bytes = 0;
  kv::for_each_access(operation, [&](const kv::KeyAccess& access) {
    if (access.kind != kv::KeyAccess::Kind::remove) {
      const bool is_small = access.value.size() <= kSmallValueBytesMax;
      if (is_small && recipes::is_bookkeeping(access.key)) exempt_bytes += memory_needed(access);
    } else if (!access.to) {
      exempt_bytes += memory_held(tree, access);
    } else if (ranges_left-- > 0) {
      exempt_bytes += kv::Tree::memory_of(tree.totals(access.keys().range()));
    }
  });
  return exempt_bytes >= growth;
}

}  // namespace paxledger::engine
