// The process's limit of file descriptors.
#pragma once

#include <string_view>

#include "base/result.hpp"

namespace paxledger::net {

// Bounds the memory of a node's connections.
inline constexpr int kDescriptorsMax = 32'768;
inline constexpr int kDescriptorsMin = 256;

// Sets the process's limit to kDescriptorsMax, or as near to it as is allowed. Errors:
// configuration if that is less than kDescriptorsMin.
Result<void> raise_descriptor_limit();

// The limit of the process (`ulimit -n`), at most kDescriptorsMax.
[[nodiscard]] int descriptor_limit();

// Returns the error for a descriptor that could not be made. `number` is the errno.
[[nodiscard]] Error descriptor_error(std::string_view what, int number);

}  // namespace paxledger::net
