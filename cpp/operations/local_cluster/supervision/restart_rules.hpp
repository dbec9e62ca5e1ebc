// After which ends a supervisor starts its process again, when, and with which flags. The name of
// the pid file tells the kind of the process.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// `status` is that of waitpid(). Every end is a crash, except for exit code 0, SIGTERM, SIGINT, and
// the exit codes that need a person: RestartPreventExitStatus of the units in deploy/systemd.
[[nodiscard]] bool is_crash(const std::filesystem::path& pid_file, int status);

// Returns the pause after this number of crashes in a row.
[[nodiscard]] Duration pause_after(std::uint64_t crashes);

// Returns the flags of the first start, with the record in place of `settings_file` unless that is
// empty. So a crash applies no edit of cluster.yaml, and a mistake there does no harm. A node
// founds no cluster, and gets the faults that its links have now. Errors: io, for a node without
// data: only a command can tell whether the others still have it (start_plan.hpp).
[[nodiscard]] Result<std::vector<std::string>> flags_for_restart(
    const DaemonArguments& first, const std::filesystem::path& settings_file);

}  // namespace paxledger::local_cluster
