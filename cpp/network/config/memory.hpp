// How much memory a node may use, and how it divides that (docs/reference/memory.md).
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>

#include "base/tuning.hpp"

namespace paxledger::config {

// In bytes; nothing where there is no limit, or it cannot be read.
struct MemoryLimits {
  std::optional<std::uint64_t> machine;
  std::optional<std::uint64_t> cgroup;   // the lowest of the process's group and its parents
  std::optional<std::uint64_t> process;  // the lower of RLIMIT_AS and RLIMIT_DATA
};
[[nodiscard]] MemoryLimits read_memory_limits();
// Reads the limit of cgroup v1 or v2. `root` has the folders proc and sys.
[[nodiscard]] std::optional<std::uint64_t> read_cgroup_limit(const std::filesystem::path& root);

struct MemoryShare {
  std::uint64_t bytes = 0;
  std::string source;  // for people, e.g. "the cgroup, shared by 3 nodes"
};
// The nodes of one machine share its memory, and may share a cgroup.
[[nodiscard]] MemoryShare memory_share(const MemoryLimits& limits, std::size_t nodes_here);

// Sets the limit for the data, and lowers the queues that have their default size and would not fit
// beside it. `data_bytes`: of the configuration, or 0.
[[nodiscard]] Limits fit_into(std::uint64_t memory_bytes, Limits limits, std::uint64_t data_bytes);

// Under a limit of the process, address space counts although it is unused: 8 MiB for the stack of
// each thread, and 64 MiB for each arena of malloc. This reserves less. Call it before any thread
// starts.
void save_address_space();

}  // namespace paxledger::config
