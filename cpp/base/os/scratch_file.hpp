// A temporary file without a name, for what must not grow the memory of the process.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/os/descriptor.hpp"

namespace paxledger::os {

// Returns $TMPDIR, or /var/tmp, since /tmp is often in memory.
[[nodiscard]] std::string temporary_folder();

// Creates a file without a name in that folder. After a failure it is not open, and errno is set.
[[nodiscard]] Descriptor open_temporary_file();

struct DiskSpace {
  std::uint64_t capacity_bytes = 0;  // 0 for a file system without a size, such as ramfs
  std::uint64_t available_bytes = 0;
};

// A function that fails sets errno. The caller words the error, since it knows what the file holds.
class ScratchFile {
 public:
  // Creates the file, unless that is done. append() calls it too.
  [[nodiscard]] bool open();
  [[nodiscard]] bool is_open() const { return file_.is_open(); }

  // After a failure, the earlier bytes can still be read, but nothing more may be appended.
  [[nodiscard]] bool append(std::string_view bytes);
  [[nodiscard]] bool read_at(std::uint64_t offset, std::span<char> buffer) const;

  [[nodiscard]] std::uint64_t size() const { return size_; }
  // Describes the disk that holds the open file.
  [[nodiscard]] std::optional<DiskSpace> disk_space() const;

 private:
  Descriptor file_;
  std::uint64_t size_ = 0;
};

}  // namespace paxledger::os
