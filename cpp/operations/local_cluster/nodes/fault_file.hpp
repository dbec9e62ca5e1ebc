// The record of faults in the data folder, which several programs change.
#pragma once

#include <functional>

#include "operations/local_cluster/context.hpp"
#include "operations/local_cluster/fault_record.hpp"

namespace paxledger::local_cluster {

[[nodiscard]] Result<FaultRecord> read_faults(const Context& context);
[[nodiscard]] Result<void> change_faults(const Context& context,
                                         const std::function<void(FaultRecord&)>& change);
// Needs no room on the disk.
[[nodiscard]] Result<void> clear_faults(const Context& context);

}  // namespace paxledger::local_cluster
