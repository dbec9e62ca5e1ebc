// A scratch file for a copy of etcd's data, which leaves etcd its reserve on the disk.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/os/scratch_file.hpp"
#include "base/result.hpp"
#include "network/config/mirror_settings.hpp"

namespace paxledger::mirror {

// Errors of all functions: io, also if the file would reach into the reserve of its disk.
class TemporaryCopy {
 public:
  explicit TemporaryCopy(config::DiskReserve reserve = {}) : reserve_(reserve) {}

  [[nodiscard]] std::uint64_t size() const { return file_.size(); }
  Result<void> append(std::string_view bytes);
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t size) const;

 private:
  Result<void> check_room(std::uint64_t bytes);

  config::DiskReserve reserve_;
  os::ScratchFile file_;
  std::uint64_t checked_size_ = 0;  // the size for which the disk had room at the last check
};

}  // namespace paxledger::mirror
