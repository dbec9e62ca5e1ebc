// Tells the cluster that this front has served. Its user is then no longer new, so accounts that
// another user enables later do not lock it (core/kv/commands/front_lock.hpp).
#pragma once

#include "servers/etcd/service/backend.hpp"

namespace paxledger::etcd {

// Tries once per second until that is done, also while the cluster version is too low. It gives up
// if the user may only read.
Detached register_front(Backend& backend);

}  // namespace paxledger::etcd
