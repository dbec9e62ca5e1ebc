// Lets a chosen node lead.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "client/transport/client.hpp"
#include "operations/local_cluster/voters.hpp"

namespace paxledger::local_cluster {

struct MovedLead {
  std::uint32_t previous = 0;  // the node that led before, which may be the same one
  std::string warning;         // empty unless the lead will return to a preferred node
};

// Asks the leader to hand over to `node`, and waits until that leads. Errors:
//  - bad_request: the node is unknown or no voter.
//  - compare_failed: the node cannot lead now; the message says why.
//  - no_quorum: no node leads.
//  - unauthorized: the user is no administrator.
//  - timeout: the node did not take over. Only after this error may another node lead than before.
[[nodiscard]] Result<MovedLead> move_lead(client::Client& client, NodeId node, Duration timeout,
                                          const Interrupted& interrupted = {});

}  // namespace paxledger::local_cluster
