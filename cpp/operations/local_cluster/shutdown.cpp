#include "operations/local_cluster/shutdown.hpp"

#include <fmt/format.h>

#include <set>
#include <vector>

#include "base/try.hpp"
#include "operations/local_cluster/companions/companions.hpp"
#include "operations/local_cluster/deleted_nodes.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/ending.hpp"
#include "operations/local_cluster/nodes/fault_file.hpp"

namespace paxledger::local_cluster {

Result<void> Shutdown::check_loses_nothing() const {
  RETURN_IF_ERROR(check_survives_end(configuration(), configuration().node_ids()));
  return companions_of(context_).check_may_end();
}

Result<std::size_t> Shutdown::down(DataLoss loss) {
  // The file may name another folder, or other keys, than the nodes run with.
  const auto in_use = running_configuration(configuration());
  if (in_use &&
      (in_use->data_dir != configuration().data_dir || configuration().nodes_here().empty())) {
    context_.assume(*in_use);
  }
  if (loss == DataLoss::refuse) {
    RETURN_IF_ERROR(check_survives_end(configuration(), configuration().node_ids()));
  }
  // A process that stays must not keep the others running.
  const Result<std::size_t> orphans = end_orphans(false);
  if (!orphans && is_interrupt(orphans.error())) return orphans.error();
  ASSIGN_OR_RETURN(recorded, end_recorded(loss));
  if (!orphans) return orphans.error();
  return *orphans + recorded;
}

Result<void> Shutdown::end_all(bool kill, std::vector<CompanionKind> kinds) {
  // A process that stays must not keep the others running.
  const Result<std::size_t> orphans = end_orphans(kill);
  Result<void> fronts_ended = companions_of(context_, std::move(kinds)).stop(kill);
  const auto nodes = processes_.own_nodes();
  RETURN_IF_ERROR(processes_.end({nodes.begin(), nodes.end()}, kill));
  if (!orphans) return orphans.error();
  return fronts_ended;
}

Result<std::size_t> Shutdown::end_orphans(bool kill) const {
  std::vector<Process> orphans;
  std::size_t nodes = 0;
  for (const auto& [process, pid_file] : find_orphans(configuration().data_dir)) {
    orphans.push_back(process);
    if (pid_file.filename().string().starts_with("node-")) ++nodes;
  }
  RETURN_IF_ERROR(signal_until_ended(orphans, "a process without data", kill,
                                     [this] { return context_.sleep(); }));
  for (const Process& orphan : orphans) {
    context_.tell(fmt::format("stopped process {}, whose files were deleted", orphan.pid));
  }
  return nodes;
}

Result<std::size_t> Shutdown::end_recorded(DataLoss loss) {
  std::error_code ignored;
  if (!std::filesystem::exists(configuration().data_dir, ignored)) return std::size_t{0};
  ASSIGN_OR_RETURN(control, context_.lock("control.lock"));
  std::set<NodeId> running;
  for (const NodeId node : processes_.own_nodes()) {
    if (processes_.status(node).pid == 0 && !processes_.is_supervised(node)) continue;
    RETURN_IF_ERROR(processes_.check_identity(node));
    running.insert(node);
  }
  record_run_if_any_data(configuration());
  const Companions companions = companions_of(context_);
  if (loss == DataLoss::refuse) RETURN_IF_ERROR(companions.check_may_end());
  // Fronts first, so that they can close their sessions. One that stays must not keep the nodes up.
  const Result<void> fronts_ended = companions.stop(false);
  RETURN_IF_ERROR(processes_.end(running, false));
  if (!fronts_ended) return fronts_ended.error();
  RETURN_IF_ERROR(clear_faults(context_));
  if (const auto ours = processes_.check_not_foreign(configuration().nodes_here()); !ours) {
    return Error{ours.error().code, "not all nodes are stopped: " + ours.error().message};
  }
  return running.size();
}

}  // namespace paxledger::local_cluster
