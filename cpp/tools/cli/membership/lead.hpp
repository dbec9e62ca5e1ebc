// What `member lead` and `fault lead` do.
#pragma once

#include <cstdint>

#include "tools/cli/commands.hpp"

namespace paxledger::cli {

// Lets a node lead, and prints the result.
[[nodiscard]] Result<ExitCode> lead(const CommonOptions& options, Connection& connection,
                                    std::uint32_t node);

}  // namespace paxledger::cli
