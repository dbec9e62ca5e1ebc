#include "operations/local_cluster/supervision/restart_counts.hpp"

#include <chrono>

#include "operations/local_cluster/companions/companions.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/logs.hpp"
#include "operations/local_cluster/start_plan.hpp"
#include "operations/local_cluster/supervision/restart_rules.hpp"
#include "operations/local_cluster/supervision/supervision.hpp"

namespace paxledger::local_cluster {
namespace {

// One or two crashes may be bad luck.
constexpr std::uint64_t kCrashesThatNeedAttention = 3;

std::string label_of(const std::filesystem::path& pid_file) {
  if (const auto node = node_of(pid_file)) return names({*node});
  const std::string name = pid_file.filename();
  for (const CompanionKind& kind : companion_kinds()) {
    if (!name.starts_with(kind.prefix)) continue;
    if (!kind.prefix.ends_with('-')) return kind.label;
    return kind.label + " of node " + pid_file.stem().string().substr(kind.prefix.size());
  }
  return pid_file.stem();
}

health::Restarts restarts_of(const std::filesystem::path& pid_file, const Supervision& found) {
  health::Restarts restarts{.name = pid_file.stem(),
                            .label = label_of(pid_file),
                            .node = node_of(pid_file).value_or(NodeId(0)).value(),
                            .log = log_file(pid_file),
                            .count = found.restarts,
                            .is_supervised = found.is_active(),
                            .is_waiting = awaits_restart(pid_file)};
  if (!found.end_status) return restarts;
  const Duration age = std::chrono::steady_clock::now().time_since_epoch() - found.ended_at;
  restarts.last_end = end_text(*found.end_status);
  restarts.last_end_age_s = seconds_of(age);
  const bool is_stable = !restarts.is_waiting && age >= pause_after(found.crashes) + kStableRun;
  restarts.keeps_crashing =
      restarts.is_supervised && found.crashes >= kCrashesThatNeedAttention && !is_stable;
  return restarts;
}

}  // namespace

std::vector<health::Restarts> count_restarts(const config::Configuration& configuration) {
  std::vector<health::Restarts> all;
  // The credentials of a user may lie in the folder of another cluster.
  if (!configuration.secret_key.empty() || configuration.nodes_here().empty()) return all;
  for (const auto& pid_file : find_pid_files(configuration.data_dir, "")) {
    if (const auto found = read_supervision(pid_file)) all.push_back(restarts_of(pid_file, *found));
  }
  return all;
}

}  // namespace paxledger::local_cluster
