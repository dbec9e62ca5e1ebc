// Searches the files of a node for values that a prune should have erased.
#pragma once

#include <string>
#include <string_view>

#include "sim/checks/agreed_history.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::sim {

// Returns a value that the search can tell from all other bytes.
[[nodiscard]] std::string secret_value(std::uint64_t number);

// Names a file with a secret that was overwritten before block `first`; empty if there is none.
[[nodiscard]] std::string find_pruned_secret(const SimulatedDisk& disk,
                                             const AgreedHistory& history, Height first);

}  // namespace paxledger::sim
