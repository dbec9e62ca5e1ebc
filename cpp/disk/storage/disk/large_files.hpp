// Writes and removes large files in small steps, so that the syncs of the log do not wait for them.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"

namespace paxledger::storage {

// Called between the steps of long work, and may sleep. An error abandons the work. May be empty.
using Pace = std::function<Result<void>()>;

// Writes at the end of a file, and keeps little of it in the cache.
Result<void> write_steadily(File& file, std::uint64_t offset, std::string_view data);

// Removes a file, durably. A file that is open elsewhere, or has a hard link, stays whole.
Result<void> remove_steadily(Disk& disk, const std::string& path, const Pace& pace);
// The same for the space of a file whose name is gone. It must be open for writing.
void free_steadily(File& file, const Pace& pace);

}  // namespace paxledger::storage
