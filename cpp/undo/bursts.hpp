// The bursts of a period, from which a user chooses the revision to go back to.
//
// Pauses separate bursts, but the revisions of a mirror's outage have no times
// (client/history/outages.hpp). Those are joined by their order instead:
//  - A burst of plain keys ends where writes turn into deletes, or deletes into writes.
//  - A namespace of Kubernetes has one burst for its deletions, and one for its other changes,
//    because controllers mix the two.
//  - Each burst also ends after 100 revisions without a change of its own.
#pragma once

#include <string>
#include <vector>

#include "client/history/outages.hpp"
#include "undo/kube/bursts/burst_activity.hpp"

namespace paxledger::undo {

struct BurstRequest {
  client::ActivityQuery query;
  kube::BurstQuery objects;
  bool is_by_incident = true;  // Otherwise the objects of Kubernetes count as plain keys.
};

// `outages` are those of the query's period. No burst has revisions both within and outside one.
// A burst that begins or ends within a gap includes that gap, so that an undo accepts its period.
// Blocks. Errors: those of kube::read_bursts().
[[nodiscard]] Result<kube::BurstProgress> read_bursts(client::Client& db,
                                                      const BurstRequest& request,
                                                      const client::Outages& outages,
                                                      const kube::BurstVisitor& visit);

// Returns a line for each of the largest bursts of an outage, the latest first, such as
// "--since 918: 20 deleted in /gateway/". The lines are not escaped. Errors: the same.
[[nodiscard]] Result<std::vector<std::string>> describe_bursts(client::Client& db,
                                                               const BurstRequest& request,
                                                               const client::Outage& outage);

}  // namespace paxledger::undo
