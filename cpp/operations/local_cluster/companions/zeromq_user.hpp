// The user as whom the ZeroMQ front of a secured cluster.yaml acts.
//
// Each machine has its own, whose secret key never leaves data_dir/zeromq.key. It has the
// role `write`, and the longest prefix that the keys of the machine's topics share.
#pragma once

#include <set>
#include <string>

#include "base/result.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::local_cluster {

// Returns an empty text if this machine has no front.
[[nodiscard]] std::string zeromq_user_name(const config::Configuration& cluster);

// Returns the configuration that the front's client connects with: `cluster` itself unless that is
// a secured cluster.yaml. Creates the user, or gives it the rights that the entries need. It keeps
// its other rights while a front runs, or the journal may hold messages. Errors: io, configuration,
// and those of the cluster, unless the key exists already.
[[nodiscard]] Result<config::Configuration> zeromq_credentials(
    const config::Configuration& cluster);

// Gives the user exactly the rights for the entries and for `other_topics`, which the journal still
// has messages of. Errors: as above.
[[nodiscard]] Result<void> fit_zeromq_user(const config::Configuration& cluster,
                                           const std::set<std::string>& other_topics);

}  // namespace paxledger::local_cluster
