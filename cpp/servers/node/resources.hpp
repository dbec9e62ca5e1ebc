// What the process uses of the machine, for /metrics.
#pragma once

#include <cstdint>
#include <filesystem>

namespace paxledger::node {

struct Resources {
  std::uint64_t open_descriptors = 0;
  std::uint64_t descriptors_max = 0;
  std::uint64_t memory_bytes = 0;     // resident
  std::uint64_t disk_free_bytes = 0;  // of the file system that holds the data
  std::uint64_t disk_bytes = 0;       // the size of that file system
};

// A value that cannot be read is 0.
[[nodiscard]] Resources read_resources(const std::filesystem::path& data_directory);

}  // namespace paxledger::node
