// The key of a lease in the tree.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "base/ids.hpp"
#include "core/kv/state_keys.hpp"

namespace paxledger::kv {

// As numbered_key(kLeasePrefix, id), but without an allocation: a renewal needs it three times.
class LeaseKey {
 public:
  explicit LeaseKey(LeaseId id) {
    auto* digit = std::ranges::copy(kLeasePrefix, bytes_.data()).out;
    for (int shift = 56; shift >= 0; shift -= 8) *digit++ = static_cast<char>(id.value() >> shift);
  }
  [[nodiscard]] std::string_view view() const { return {bytes_.data(), bytes_.size()}; }

 private:
  std::array<char, kLeasePrefix.size() + sizeof(LeaseId)> bytes_{};
};

}  // namespace paxledger::kv
