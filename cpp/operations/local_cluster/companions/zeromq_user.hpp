// The user as whom the ZeroMQ front of a secured cluster.yaml acts.
//
// Each machine has its own, whose secret key never leaves data_dir/zeromq.key. It has the
// role `write`, and the longest prefix that the keys of the machine's topics share.
#pragma once

#include <string>

#include "base/result.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::local_cluster {

// Returns an empty text if this machine has no front.
[[nodiscard]] std::string zeromq_user_name(const config::Configuration& cluster);

// Returns the configuration that the front's client connects with: `cluster` itself unless that is
// a secured cluster.yaml. Creates the user, or gives it the rights that the entries need. A front
// that still runs keeps its rights too. Errors: io, configuration, and those of the cluster, unless
// the key exists already.
[[nodiscard]] Result<config::Configuration> zeromq_credentials(
    const config::Configuration& cluster);

// Takes away the rights that only a replaced front needed. Errors: as above.
[[nodiscard]] Result<void> narrow_zeromq_user(const config::Configuration& cluster);

}  // namespace paxledger::local_cluster
