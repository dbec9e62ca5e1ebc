// Manual pages, in the macros of man(7).
#pragma once

#include <string>

#include "cmdline/arguments/command.hpp"

namespace paxledger::arguments {

// Returns a name such as "paxledger-lease-grant".
[[nodiscard]] std::string manual_name(const Command& command);

[[nodiscard]] std::string manual_page(const Command& command);

}  // namespace paxledger::arguments
