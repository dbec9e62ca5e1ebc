#include "operations/local_cluster/supervision/restart_rules.hpp"

#include <sys/wait.h>

#include <algorithm>
#include <chrono>
#include <csignal>

#include "disk/storage/directory.hpp"
#include "network/config/configuration.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/nodes/fault_file.hpp"

namespace paxledger::local_cluster {
namespace {

std::vector<int> final_exit_codes(const std::string& name) {
  if (name.starts_with("node-")) return {64, 65, 78};
  if (name.starts_with("etcd-")) return {2};
  if (name.starts_with("mirror.")) return {2, 6, 7};
  return {2, 6};  // of the ZeroMQ front
}

// Returns the flags without those that count only for the first start of a node.
std::vector<std::string> lasting_flags(const std::vector<std::string>& flags) {
  std::vector<std::string> lasting;
  for (std::size_t i = 0; i < flags.size(); ++i) {
    if (flags[i] == "--fault") {
      ++i;
    } else if (flags[i] != "--initialise") {
      lasting.push_back(flags[i]);
    }
  }
  return lasting;
}

}  // namespace

bool is_crash(const std::filesystem::path& pid_file, int status) {
  if (WIFSIGNALED(status)) return WTERMSIG(status) != SIGTERM && WTERMSIG(status) != SIGINT;
  const int code = WEXITSTATUS(status);
  return code != 0 && std::ranges::count(final_exit_codes(pid_file.filename()), code) == 0;
}

Duration pause_after(std::uint64_t crashes) {
  constexpr Duration kPauseMax = std::chrono::seconds(10);
  Duration pause = std::chrono::milliseconds(100);
  for (; crashes > 1 && pause < kPauseMax; --crashes) pause *= 2;
  return std::min(pause, kPauseMax);
}

Result<std::vector<std::string>> flags_for_restart(const DaemonArguments& first,
                                                   const std::filesystem::path& settings_file) {
  std::vector<std::string> flags = first.flags;
  const std::filesystem::path record = record_file(first.pid_file);
  const auto recorded = config::read_configuration(record);
  if (recorded && !settings_file.empty()) {
    std::ranges::replace(flags, settings_file.string(), record.string());
  }
  const std::optional<NodeId> node = node_of(first.pid_file);
  if (!node) return flags;

  const storage::DirectoryPaths paths{std::filesystem::path(first.pid_file).replace_extension()};
  std::error_code unknown;
  if (!std::filesystem::exists(paths.identity(), unknown)) {
    return Error{ErrorCode::io, "there is no data in " + paths.root};
  }
  flags = lasting_flags(flags);
  if (!recorded) return flags;
  if (const auto faults = read_fault_record(fault_file(*recorded))) {
    std::ranges::copy(fault_flags(*recorded, *node, *faults), std::back_inserter(flags));
  }
  return flags;
}

}  // namespace paxledger::local_cluster
