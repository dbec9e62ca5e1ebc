#include "operations/local_cluster/edits/overrides.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/edits/survey.hpp"

namespace paxledger::local_cluster {

Result<config::Configuration> with_overrides(config::Configuration file,
                                             const config::Settings& overrides) {
  if (overrides.empty()) return file;
  auto changed = config::with_settings(file, overrides);
  if (changed) return changed;
  config::Keys keys;
  for (const auto& [key, value] : overrides) keys.insert(key);
  return Error{ErrorCode::configuration, fmt::format("cannot apply the argument for {}: {}",
                                                     key_list(keys), changed.error().message)};
}

Result<void> check_overrides_count(const Context& context, const NodeProcesses& processes) {
  const config::Configuration& configuration = context.configuration();
  const config::Settings& overrides = context.options().overrides;
  if (overrides.empty()) return {};
  ASSIGN_OR_RETURN(wanted, with_overrides(configuration, overrides));
  config::Keys ignored;
  for (const NodeId node : configuration.nodes_here()) {
    if (processes.state_of(node) == ProcessState::stopped) continue;
    auto changed =
        changes_since_start(node_pid_file(configuration, node), processes.status(node).pid, wanted);
    if (!changed) {
      // A service has no record, and reads the file itself.
      ASSIGN_OR_RETURN(file, config::read_configuration(configuration.file));
      changed = config::changed_keys(file, wanted);
    }
    for (const auto& [key, value] : overrides) {
      if (changed->contains(key)) ignored.insert(key);
    }
  }
  if (ignored.empty()) return {};
  return Error{ErrorCode::configuration,
               fmt::format("cannot apply the argument for {} to nodes that another program has "
                           "started; stop them first, or leave the argument out",
                           key_list(ignored))};
}

}  // namespace paxledger::local_cluster
