// A temporary file without a name, for what must not grow the memory of the process.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "network/config/mirror_settings.hpp"

namespace paxledger::mirror {

// Errors of all functions: io, also if the file would reach into the reserve of its disk.
class ScratchFile {
 public:
  explicit ScratchFile(config::DiskReserve reserve = {}) : reserve_(reserve) {}
  ScratchFile(const ScratchFile&) = delete;
  ScratchFile& operator=(const ScratchFile&) = delete;
  ~ScratchFile();

  [[nodiscard]] std::uint64_t size() const { return size_; }
  Result<void> append(std::string_view bytes);
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t size) const;

 private:
  Result<void> check_room(std::uint64_t bytes);

  config::DiskReserve reserve_;
  int descriptor_ = -1;
  std::uint64_t size_ = 0;
  std::uint64_t checked_size_ = 0;  // the size for which the disk had room at the last check
};

}  // namespace paxledger::mirror
