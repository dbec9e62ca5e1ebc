// The file of a user: a secret key, and the nodes of the cluster.
#pragma once

#include <string>

#include "base/result.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::config {

// The key under which a cluster stores this user; empty if the file has no secret key.
[[nodiscard]] std::string user_key_of(const Configuration& credentials);

// Rewrites the file for another cluster, atomically and durably. It keeps its owner, its mode and
// its other settings, but not its comments. Errors: io; configuration, if a setting does not fit.
[[nodiscard]] Result<void> move_credentials(const Configuration& credentials,
                                            const Configuration& cluster);

}  // namespace paxledger::config
