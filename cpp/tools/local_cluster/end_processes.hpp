// Ends the processes that run beside the nodes: etcd fronts, the mirror, and orphans.
#pragma once

#include <filesystem>
#include <functional>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "tools/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// Ends the processes of these pid files at the same time, and removes the files: SIGTERM, and
// SIGKILL after 10 s, or at once with `kill`. Errors: io, which calls them `name`; those of
// `sleep`.
[[nodiscard]] Result<void> end_processes(const std::vector<std::filesystem::path>& files,
                                         std::string_view name, bool kill,
                                         const std::function<Result<void>()>& sleep);
// Does the same with processes that have no pid file.
[[nodiscard]] Result<void> signal_until_ended(std::vector<Process> left, std::string_view name,
                                              bool kill,
                                              const std::function<Result<void>()>& sleep);

}  // namespace paxledger::local_cluster
