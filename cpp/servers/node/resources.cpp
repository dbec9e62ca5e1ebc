#include "servers/node/resources.hpp"

#include <unistd.h>

#include <fstream>
#include <iterator>
#include <system_error>

#include "network/net/polling/descriptors.hpp"

namespace paxledger::node {

Resources read_resources(const std::filesystem::path& data_directory) {
  namespace fs = std::filesystem;
  Resources resources;
  std::error_code error;
  const auto open = std::distance(fs::directory_iterator("/proc/self/fd", error), {});
  if (open > 0) resources.open_descriptors = static_cast<std::uint64_t>(open) - 1;  // its own
  resources.descriptors_max = static_cast<std::uint64_t>(net::descriptor_limit());
  std::uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages;  // all, then resident
  resources.memory_bytes = pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const fs::space_info disk = fs::space(data_directory, error);
  if (error) return resources;
  resources.disk_free_bytes = disk.available;
  resources.disk_bytes = disk.capacity;
  return resources;
}

}  // namespace paxledger::node
