#include "operations/local_cluster/nodes/fault_file.hpp"

#include "base/try.hpp"

namespace paxledger::local_cluster {

std::filesystem::path fault_file(const config::Configuration& configuration) {
  return configuration.data_dir / "faults.json";
}

std::vector<std::string> fault_flags(const config::Configuration& configuration, NodeId node,
                                     const FaultRecord& record) {
  std::vector<std::string> flags;
  for (const LinkFaultSetting& fault : record.links) {
    if (fault.from != node || fault.is_clear() || !configuration.fault_injection) continue;
    if (configuration.find(fault.to) == nullptr) continue;
    flags.insert(flags.end(), {"--fault", fault.admin_argument()});
  }
  return flags;
}

Result<FaultRecord> read_faults(const Context& context) {
  return read_fault_record(fault_file(context.configuration()));
}

Result<void> change_faults(const Context& context,
                           const std::function<void(FaultRecord&)>& change) {
  ASSIGN_OR_RETURN(locked, context.lock("faults.lock", true));
  ASSIGN_OR_RETURN(record, read_faults(context));
  change(record);
  return write_fault_record(fault_file(context.configuration()), record);
}

Result<void> clear_faults(const Context& context) {
  return write_fault_record(fault_file(context.configuration()), {});
}

}  // namespace paxledger::local_cluster
