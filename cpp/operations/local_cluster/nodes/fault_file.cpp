#include "operations/local_cluster/nodes/fault_file.hpp"

#include "base/try.hpp"

namespace paxledger::local_cluster {
namespace {

std::filesystem::path fault_file(const Context& context) {
  return context.configuration().data_dir / "faults.json";
}

}  // namespace

Result<FaultRecord> read_faults(const Context& context) {
  return read_fault_record(fault_file(context));
}

Result<void> change_faults(const Context& context,
                           const std::function<void(FaultRecord&)>& change) {
  ASSIGN_OR_RETURN(locked, context.lock("faults.lock", true));
  ASSIGN_OR_RETURN(record, read_faults(context));
  change(record);
  return write_fault_record(fault_file(context), record);
}

Result<void> clear_faults(const Context& context) {
  return write_fault_record(fault_file(context), {});
}

}  // namespace paxledger::local_cluster
