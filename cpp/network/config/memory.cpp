#include "network/config/memory.hpp"

#include <malloc.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>
#include <vector>

namespace paxledger::config {
namespace {

constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20;
// Code, stacks and buffers of a node without data.
constexpr std::uint64_t kIdleNodeBytes = 64 * kMebibyte;

void lower_to(std::optional<std::uint64_t>& limit, std::uint64_t bytes) {
  limit = std::min(limit.value_or(bytes), bytes);
}

bool lists_memory(const std::string& names) {
  return ("," + names + ",").find(",memory,") != std::string::npos;
}

// The group of this process. A line of /proc/self/cgroup is "id:controllers:group".
std::optional<std::filesystem::path> own_cgroup(const std::filesystem::path& root, bool is_v2) {
  std::ifstream file(root / "proc/self/cgroup");
  for (std::string id, controllers, group; std::getline(file, id, ':') &&
                                           std::getline(file, controllers, ':') &&
                                           std::getline(file, group);) {
    if (is_v2 ? controllers.empty() : lists_memory(controllers)) return group;
  }
  return std::nullopt;
}

struct CgroupMount {
  bool is_v2 = false;
  std::string group;  // that the folder shows; in a container often not "/"
  std::string folder;
};

// A line of mountinfo is "id parent device group folder options… - type source options".
std::vector<CgroupMount> memory_mounts(const std::filesystem::path& root) {
  std::vector<CgroupMount> mounts;
  std::ifstream file(root / "proc/self/mountinfo");
  for (std::string line; std::getline(file, line);) {
    std::istringstream fields(line);
    CgroupMount mount;
    std::string field;
    fields >> field >> field >> field >> mount.group >> mount.folder;
    while (fields && field != "-") fields >> field;
    std::string type;
    fields >> type >> field >> field;
    mount.is_v2 = type == "cgroup2";
    if (mount.is_v2 || (type == "cgroup" && lists_memory(field))) mounts.push_back(mount);
  }
  return mounts;
}

}  // namespace

std::optional<std::uint64_t> read_cgroup_limit(const std::filesystem::path& root) {
  std::optional<std::uint64_t> limit;
  for (const CgroupMount& mount : memory_mounts(root)) {
    const auto group = own_cgroup(root, mount.is_v2);
    if (!group) continue;
    std::filesystem::path folder = root / std::filesystem::path(mount.folder).relative_path();
    const auto read_limits = [&limit, &folder] {
      // Above memory.high the kernel throttles a process until it is unusable.
      for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
        std::uint64_t bytes = 0;
        if (std::ifstream(folder / name) >> bytes) lower_to(limit, bytes);  // else absent, or "max"
      }
    };
    read_limits();
    for (const std::filesystem::path& name : group->lexically_relative(mount.group)) {
      if (name == "..") break;
      folder /= name;
      read_limits();
    }
  }
  return limit;
}

MemoryLimits read_memory_limits() {
  MemoryLimits limits;
  if (const auto pages = ::sysconf(_SC_PHYS_PAGES); pages > 0) {
    limits.machine = static_cast<std::uint64_t>(pages * ::sysconf(_SC_PAGESIZE));
  }
  limits.cgroup = read_cgroup_limit("/");
  for (const auto resource : {RLIMIT_AS, RLIMIT_DATA}) {
    rlimit limit{};
    if (::getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
      lower_to(limits.process, limit.rlim_cur);
    }
  }
  return limits;
}

MemoryShare memory_share(const MemoryLimits& limits, std::size_t nodes_here) {
  MemoryShare share{std::uint64_t{1} << 50, "no known limit"};
  const auto consider = [&share](std::optional<std::uint64_t> bytes, std::size_t nodes,
                                 const char* source) {
    if (!bytes || *bytes / nodes >= share.bytes) return;
    share = {*bytes / nodes, source};
    if (nodes > 1) share.source += ", shared by " + std::to_string(nodes) + " nodes";
  };
  consider(limits.machine, std::max<std::size_t>(nodes_here, 1), "the machine");
  consider(limits.cgroup, std::max<std::size_t>(nodes_here, 1), "the cgroup");
  consider(limits.process, 1, "ulimit");
  return share;
}

// One quarter is for the data. Two are for what was overwritten while snapshots, scans and proofs
// need it, or for a peer's snapshot that replaces the data. The last is for the queues.
Limits fit_into(std::uint64_t memory_bytes, Limits limits, std::uint64_t data_bytes) {
  const std::uint64_t usable = memory_bytes - std::min(kIdleNodeBytes, memory_bytes * 3 / 4);
  const std::uint64_t quarter = std::max(usable / 4 / kMebibyte, std::uint64_t{1}) * kMebibyte;
  limits.data_bytes_max = data_bytes == 0 ? quarter : data_bytes;
  const auto lower = [&limits](std::size_t Limits::*setting, std::uint64_t bytes) {
    if (limits.*setting != Limits().*setting) return;
    limits.*setting = std::clamp<std::uint64_t>(bytes, 2 * kMebibyte, limits.*setting);
  };
  lower(&Limits::window_bytes, quarter / 16);  // the log and the blocks queue four each
  lower(&Limits::queue_bytes_max, quarter / 4);
  lower(&Limits::checkpoint_bytes, quarter / 4);
  lower(&Limits::recent_bytes_max, quarter / 16);
  lower(&Limits::pending_bytes_max, std::max<std::uint64_t>(quarter / 2, limits.queue_bytes_max));
  return limits;
}

void save_address_space() {
  ::mallopt(M_ARENA_MAX, 1);  // NOLINT(concurrency-mt-unsafe): there is one thread
  pthread_attr_t attributes;
  ::pthread_attr_init(&attributes);
  ::pthread_attr_setstacksize(&attributes, kMebibyte);
  ::pthread_setattr_default_np(&attributes);
  ::pthread_attr_destroy(&attributes);
}

}  // namespace paxledger::config
