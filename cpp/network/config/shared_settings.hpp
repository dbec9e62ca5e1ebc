// The settings that all machines of a cluster should have alike, and that `join` therefore copies.
#pragma once

#include <string>

#include "network/config/configuration.hpp"

namespace paxledger::config {

// Returns lines of cluster.yaml, without the settings that have their defaults. Fronts, the mirror
// and `listen` belong to one machine, and `fault_injection` never spreads by itself.
[[nodiscard]] std::string shared_settings(const Configuration& configuration);

}  // namespace paxledger::config
