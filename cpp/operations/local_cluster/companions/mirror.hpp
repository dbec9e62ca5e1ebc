// The process of this machine that follows the etcd of cluster.yaml: `paxledger mirror run`.
//
// It is the companion `mirror`, and also has the file mirror.lock. A service has only that file.
#pragma once

#include "network/config/configuration.hpp"
#include "operations/local_cluster/companions/companion.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// The process holds this lock. Errors: bad_request, if another one does; io.
[[nodiscard]] Result<ControlLock> lock_mirror(const config::Configuration& configuration);

// The mirror starts if the configuration names an etcd, unless a service runs it, or the cluster
// was promoted or restored. A start waits for the first copy, and otherwise only briefly for etcd.
[[nodiscard]] CompanionKind mirror_kind();

}  // namespace paxledger::local_cluster
