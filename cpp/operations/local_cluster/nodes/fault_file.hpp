// The record of faults in the data folder, which several programs change.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "operations/local_cluster/context.hpp"
#include "operations/local_cluster/fault_record.hpp"

namespace paxledger::local_cluster {

[[nodiscard]] std::filesystem::path fault_file(const config::Configuration& configuration);

// Returns the flags that give a node the faults of its links from its start.
[[nodiscard]] std::vector<std::string> fault_flags(const config::Configuration& configuration,
                                                   NodeId node, const FaultRecord& record);

[[nodiscard]] Result<FaultRecord> read_faults(const Context& context);
[[nodiscard]] Result<void> change_faults(const Context& context,
                                         const std::function<void(FaultRecord&)>& change);
// Needs no room on the disk.
[[nodiscard]] Result<void> clear_faults(const Context& context);

}  // namespace paxledger::local_cluster
