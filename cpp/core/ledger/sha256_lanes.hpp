// SHA-256 of many inputs at once.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "base/digest.hpp"

namespace paxledger::ledger {

inline constexpr std::size_t kLanes = 8;

// Tells whether this processor has the instructions of AVX-512 that the lanes need.
[[nodiscard]] bool supports_lanes();
// Tells whether it also lacks the instructions for SHA, which are faster still.
[[nodiscard]] bool are_lanes_faster();

// Tests pass `always`, which requires supports_lanes().
enum class UseLanes : bool { if_faster, always };

// Sets digests[i] to SHA-256(domain inputs[i]). A processor with AVX-512 and without instructions
// for SHA hashes eight inputs at a time, each in one lane of its vectors (docs/decisions/0066).
// Precondition: there are as many digests as inputs, and they lie apart from them.
void hash_each(std::optional<char> domain, std::span<const std::string_view> inputs,
               std::span<Digest> digests, UseLanes use_lanes = UseLanes::if_faster);

}  // namespace paxledger::ledger
