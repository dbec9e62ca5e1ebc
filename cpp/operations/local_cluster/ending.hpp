// Ends processes, and waits for that.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// Ends processes at the same time: SIGTERM, and SIGKILL after 10 s, or at once with `kill`.
// Errors: io, which calls them `name`; those of `sleep`.
[[nodiscard]] Result<void> signal_until_ended(std::vector<Process> left, std::string_view name,
                                              bool kill,
                                              const std::function<Result<void>()>& sleep);

}  // namespace paxledger::local_cluster
