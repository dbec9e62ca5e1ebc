// The JSON of admin requests and replies, except `status` and `queue` (report.hpp).
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/recovery/verify.hpp"
#include "network/net/peers/link_filter.hpp"

namespace paxledger::node {

// {"heal": true}, or {"peer": N, …} with any of
//   block, block_incoming        true or false
//   drop, duplicate, reorder     probabilities, 0 … 1
//   delay_ms, jitter_ms          milliseconds, 0 … 60000; jitter is added to delay
//   drop_large, above_bytes      a probability for the packets above this size; both or neither
// Replaces the fault that the link had.
struct FaultRequest {
  bool heal = false;  // all links; then `peer` and `fault` mean nothing
  NodeId peer;
  net::LinkFault fault;
};

// `peers` are the valid nodes. Errors: bad_request.
[[nodiscard]] Result<FaultRequest> parse_fault_request(std::string_view json,
                                                       const std::vector<NodeId>& peers);

// Returns an epoch, and the voters that are to replace its voters. Errors: bad_request.
[[nodiscard]] Result<std::pair<Epoch, std::vector<NodeId>>> parse_voters(std::string_view json);

// Returns the node of {"node": N}, which is to lead. Errors: bad_request.
[[nodiscard]] Result<NodeId> parse_lead(std::string_view json);

// Returns {"faults": [{"peer": N, …}, …]}, with each fault as the request that would set it.
[[nodiscard]] std::string faults_json(const std::map<NodeId, net::LinkFault>& faults);

// Returns {"yaml": "…"}, with the lines of config::shared_settings().
[[nodiscard]] std::string settings_json(const std::string& yaml);

// The progress of a node that restores lost blocks from its peers.
struct RepairProgress {
  bool under_way = false;
  bool begins = false;  // because this verification found damage
  Height from;          // the first block that was missing; 0: no block is known to be missing
  Height restored;      // the newest block that is there now
  Height through;       // where the repair will be done; 0: not known yet
  std::string reason;
};

// Returns the reply to `verify` (docs/spec/client-protocol.md). It is not `ok` while blocks
// are missing.
[[nodiscard]] std::string verify_json(const storage::VerifyReport& report,
                                      const RepairProgress& repair);

}  // namespace paxledger::node
