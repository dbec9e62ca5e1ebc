// Asks a cluster whether it records the owners of leases and of etcd accounts.
#pragma once

#include "base/result.hpp"
#include "client/transport/client.hpp"

namespace paxledger::membership {

// Returns whether the cluster version has the commands of core/kv/commands/owners.hpp.
[[nodiscard]] Result<bool> keeps_owners(client::Client& client);

}  // namespace paxledger::membership
