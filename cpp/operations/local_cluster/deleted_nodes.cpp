#include "operations/local_cluster/deleted_nodes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/os/open_files.hpp"
#include "disk/storage/directory.hpp"
#include "operations/local_cluster/process.hpp"
#include "operations/local_cluster/start_plan.hpp"

namespace paxledger::local_cluster {

bool runs_without_files(const config::Configuration& configuration, NodeId node) {
  namespace fs = std::filesystem;
  const std::string directory = configuration.node_directory(node).string();
  const fs::path log = storage::DirectoryPaths{directory}.log();
  std::error_code unknown;
  if (fs::exists(log, unknown)) return false;
  const auto is_deleted_segment = [&log](const fs::path& file) {
    return file.parent_path().filename() == log.filename() && file.string().ends_with(" (deleted)");
  };
  const fs::path own_pid_file = fs::weakly_canonical(directory + ".pid", unknown);
  return std::ranges::any_of(find_spawned(), [&](const auto& spawned) {
    const auto& [process, pid_file] = spawned;
    return pid_file == own_pid_file &&
           std::ranges::any_of(os::open_files(process.pid), is_deleted_segment);
  });
}

std::vector<NodeId> nodes_without_files(const config::Configuration& configuration) {
  std::vector<NodeId> nodes = configuration.node_ids();
  std::erase_if(nodes, [&](NodeId node) { return !runs_without_files(configuration, node); });
  return nodes;
}

std::string rescue_advice(const config::Configuration& configuration,
                          const std::vector<NodeId>& nodes) {
  const char* key = configuration.nodes_here().empty()
                        ? ", which needs the credentials of an administrator (-f), or a copy of "
                          "the secret keys in their old place"
                        : "";
  return fmt::format(
      "the files of {} were deleted, but {}, and may have the last copy of the data. Save it with "
      "`paxledger backup FILE`{}. Then `paxledger down --accept-data-loss` stops the nodes, as "
      "does "
      "stop(accept_data_loss=True) in Python",
      names(nodes), nodes.size() == 1 ? "it still runs" : "they still run", key);
}

Result<void> check_survives_end(const config::Configuration& configuration,
                                const std::vector<NodeId>& ending) {
  const std::vector<NodeId> deleted = nodes_without_files(configuration);
  if (2 * deleted.size() < configuration.nodes.size()) return {};
  if (std::ranges::find_first_of(ending, deleted) == ending.end()) return {};
  return Error{ErrorCode::bad_request,
               "no node was stopped: " + rescue_advice(configuration, deleted)};
}

}  // namespace paxledger::local_cluster
