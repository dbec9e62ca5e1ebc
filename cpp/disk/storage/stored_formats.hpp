// The formats of a data directory by its content, for when its identity is missing or damaged.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"

namespace paxledger::storage {

// Each is known only if the checksums around it are right.
struct StoredFormats {
  std::optional<std::uint16_t> log;     // of the first segment
  std::optional<std::uint16_t> blocks;  // of the first block
};
[[nodiscard]] StoredFormats stored_formats(Disk& disk, const std::string& root);

// Errors: configuration, if one is not that of this program.
[[nodiscard]] Result<void> check_stored_formats(Disk& disk, const std::string& root);

// "WHAT has format 1, and this program reads format 3", and what to do.
[[nodiscard]] Error other_format(const std::string& what, unsigned found, unsigned own);

}  // namespace paxledger::storage
