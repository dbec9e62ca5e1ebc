// The entries of the replicated state that tell how to read a cluster's history.
#pragma once

#include "client/transport/client.hpp"
#include "core/kv/commands/origin.hpp"

namespace paxledger::client {

struct ClusterMarks {
  kv::Origin origin;
  Revision compacted;  // core/kv/commands/compaction.hpp
};

// Every user may read them. Errors: those of a read.
void read_cluster_marks(Client& client, const CallOptions& call, const Done<ClusterMarks>& done);

}  // namespace paxledger::client
