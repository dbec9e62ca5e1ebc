// Asks a cluster whether it is a mirror of an etcd, and for its gaps.
#pragma once

#include "client/transport/client.hpp"
#include "core/kv/mirror/mirror_state.hpp"

namespace paxledger::client {

struct MirrorView : kv::MirrorState {
  Revision revision;  // of the cluster
};

// Every user may read it. Nodes of earlier releases give a view without a mark, and perhaps without
// the revision. Errors: those of a read.
void read_mirror(Client& client, const CallOptions& call, const Done<MirrorView>& done);
// Does the same, and blocks.
[[nodiscard]] Result<MirrorView> read_mirror(Client& client);

}  // namespace paxledger::client
