// Stops all processes of a cluster on this machine.
#pragma once

#include <cstddef>
#include <vector>

#include "operations/local_cluster/companions/companion.hpp"
#include "operations/local_cluster/context.hpp"
#include "operations/local_cluster/nodes/node_processes.hpp"

namespace paxledger::local_cluster {

class Shutdown {
 public:
  Shutdown(Context& context, NodeProcesses& processes) : context_(context), processes_(processes) {}

  // Errors: bad_request or io, if a stop would end the only copy of data (DataLoss in options.hpp).
  [[nodiscard]] Result<void> check_loses_nothing() const;
  // As LocalCluster::down().
  [[nodiscard]] Result<std::size_t> down(DataLoss loss);
  // As LocalCluster::end_all(), but it ends only these kinds of companions.
  [[nodiscard]] Result<void> end_all(bool kill, std::vector<CompanionKind> kinds);

 private:
  // Ends the processes that no pid file names any more, because their folder was deleted. This and
  // the next method return how many nodes they have ended.
  [[nodiscard]] Result<std::size_t> end_orphans(bool kill) const;
  // Ends the processes that pid files name.
  [[nodiscard]] Result<std::size_t> end_recorded(DataLoss loss);
  [[nodiscard]] const config::Configuration& configuration() const {
    return context_.configuration();
  }

  Context& context_;
  NodeProcesses& processes_;
};

}  // namespace paxledger::local_cluster
