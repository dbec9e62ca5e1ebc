// Keeps damaged and diverged files as evidence, in a directory that is never read again.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"

namespace paxledger::storage {

// Returns `quarantine/N.name`, where N is one more than the highest existing number.
Result<std::string> quarantine_path(Disk& disk, const std::string& name,
                                    const std::string& quarantine);

// Both return the new path and sync no directory. The copy is synced, and has zeros for pieces that
// cannot be read.
Result<std::string> move_to_quarantine(Disk& disk, const std::string& directory,
                                       const std::string& name, const std::string& quarantine);
Result<std::string> copy_to_quarantine(Disk& disk, const std::string& directory,
                                       const std::string& name, const std::string& quarantine);

// Moves a file, and syncs both directories.
Result<void> quarantine_durably(Disk& disk, const std::string& directory, const std::string& name,
                                const std::string& quarantine);

// Limit of the quarantine after a repair.
inline constexpr std::uint64_t kQuarantineBytesMax = std::uint64_t{256} << 20;

// Deletes the oldest files until the rest is no larger than `bytes_max`.
Result<void> clean_quarantine(Disk& disk, const std::string& quarantine,
                              std::uint64_t bytes_max = kQuarantineBytesMax);

}  // namespace paxledger::storage
