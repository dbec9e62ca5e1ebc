// A number that outlasts a restart, as the name of an empty file: <20 digits><suffix>. It changes
// by a rename, so it is never torn, and needs no room on the disk.
#pragma once

#include <optional>
#include <string>

#include "disk/storage/disk/disk.hpp"

namespace paxledger::upkeep {

class Stamp {
 public:
  // A stamp that cannot be read counts as absent, so the node does the work again.
  Stamp(storage::Disk& disk, std::string directory, std::string_view suffix);

  [[nodiscard]] std::optional<std::uint64_t> value() const { return value_; }
  // Both are durable. value() changes also if they fail. Errors: io, disk_full.
  Result<void> set(std::uint64_t value);
  Result<void> clear();

 private:
  storage::Disk& disk_;
  std::string directory_;
  std::string suffix_;
  std::optional<std::uint64_t> value_;
};

}  // namespace paxledger::upkeep
