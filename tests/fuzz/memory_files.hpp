// Presents an input as a file, without touching a real disk.
#pragma once

#include <sys/mman.h>
#include <unistd.h>

#include "base/invariant.hpp"
#include "base/os/descriptor.hpp"
#include "base/os/input_file.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::fuzz {

// A file in memory, for the parsers that take a path or a os::InputFile.
class MemoryFile {
 public:
  explicit MemoryFile(std::string_view bytes) : descriptor_(memfd_create("input", MFD_CLOEXEC)) {
    invariant(descriptor_ >= 0 && os::write_fully(descriptor_, bytes), "the input fits in memory");
  }
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;
  ~MemoryFile() { close(descriptor_); }

  [[nodiscard]] std::string path() const { return "/proc/self/fd/" + std::to_string(descriptor_); }
  [[nodiscard]] os::InputFile open() const { return std::move(*os::InputFile::open(path())); }

 private:
  int descriptor_;
};

// Writes a file for the parsers that take a storage::Disk.
inline void put_file(sim::SimulatedDisk& disk, const std::string& path, std::string_view bytes) {
  invariant(disk.make_directories(storage::parent_of(path)).ok(), "the folder can be created");
  const auto file = disk.open(path, storage::Disk::Access::create);
  invariant(file.ok() && (*file)->write_at(0, bytes).ok(), "the file can be written");
}

}  // namespace paxledger::fuzz
