// The ZeroMQ front of this machine: the companion `zeromq`, which serves all entries.
#pragma once

#include <filesystem>
#include <optional>
#include <vector>

#include "network/config/configuration.hpp"
#include "operations/health/bus/front_report.hpp"
#include "operations/local_cluster/companions/companion.hpp"

namespace paxledger::local_cluster {

[[nodiscard]] std::filesystem::path zeromq_pid_file(const config::Configuration& configuration);

// Returns the file that a front of these commands reads: its record, unless cluster.yaml names a
// user.
[[nodiscard]] std::filesystem::path zeromq_settings_file(
    const config::Configuration& configuration);

// Asks the front of this machine, also one that runs as a service. Returns nothing if none runs,
// and this machine needs none.
[[nodiscard]] std::optional<health::FrontReport> ask_own_front(
    const config::Configuration& configuration);

// Asks the front of this machine, or the one at the `zeromq_http` of a user's credentials.
[[nodiscard]] std::vector<health::FrontReport> ask_fronts(
    const config::Configuration& configuration);

[[nodiscard]] CompanionKind zeromq_front_kind();

}  // namespace paxledger::local_cluster
