#include "servers/node/storage/message_budget.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>

namespace paxledger::node {
namespace {

namespace fs = std::filesystem;

std::optional<dev_t> device_of(const fs::path& path) {
  struct stat facts {};
  if (::stat(path.c_str(), &facts) != 0) return std::nullopt;
  return facts.st_dev;
}

// Another node may delete files meanwhile. What cannot be read counts as 0.
std::uint64_t bytes_below(const fs::path& directory) {
  std::uint64_t bytes = 0;
  std::error_code error;
  for (fs::recursive_directory_iterator each(directory, error), end; !error && each != end;
       each.increment(error)) {
    std::error_code no_file;
    const std::uintmax_t size = each->file_size(no_file);
    if (!no_file) bytes += size;
  }
  return bytes;
}

}  // namespace

SharedDisk SharedDisk::measure(const config::Configuration& configuration, NodeId self) {
  const fs::path own = configuration.node_directory(self);
  std::error_code error;
  const fs::space_info space = fs::space(own, error);
  if (error) return {};
  SharedDisk disk{space.capacity, space.available + bytes_below(own)};
  for (const NodeId node : configuration.nodes_here()) {
    const fs::path directory = configuration.node_directory(node);
    // A node that has not started yet will make its directory beside this one.
    const std::optional<dev_t> device = device_of(directory);
    if (node == self || (device ? device : device_of(configuration.data_dir)) != device_of(own))
      continue;
    ++disk.nodes;
    disk.usable_bytes += bytes_below(directory);
  }
  return disk;
}

std::uint64_t message_budget(const config::Configuration& configuration, const SharedDisk& disk) {
  constexpr std::uint64_t kMebibyte = 1 << 20;
  // The largest message then fits. A small disk gives at most half, so that a runaway topic still
  // stops before the reserve does.
  constexpr std::uint64_t kDefaultMin = 256 * kMebibyte;
  const std::uint64_t named = configuration.service.message_bytes;
  const std::uint64_t reserve = configuration.service.disk_reserve.on_disk_of(disk.capacity_bytes);
  const std::uint64_t own = (disk.usable_bytes - std::min(disk.usable_bytes, reserve)) / disk.nodes;
  const std::uint64_t quarter = own / 4 / kMebibyte * kMebibyte;
  // This follows the size of the disk, so a start on a full one leaves no tiny budget behind.
  const std::uint64_t whole =
      (disk.capacity_bytes - std::min(disk.capacity_bytes, reserve)) / disk.nodes;
  const std::uint64_t least =
      disk.capacity_bytes == 0
          ? kDefaultMin
          : std::clamp(whole / 2 / kMebibyte * kMebibyte, kMebibyte, kDefaultMin);
  // A restore takes whatever the disk holds: its backlog may be from a larger cluster.
  if (configuration.is_incomplete() && disk.capacity_bytes != 0)
    return std::max({named, 3 * quarter, kMebibyte});
  return named != 0 ? named : std::max(quarter, least);
}

}  // namespace paxledger::node
