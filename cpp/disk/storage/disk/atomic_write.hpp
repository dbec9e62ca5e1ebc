// Creates or replaces a file of a Disk, so that a crash leaves its old content or its new one.
//
// The steps are: create a temporary file, fill it, sync it, rename it, and sync the directory.
// Temporary names are fixed, because recovery removes such files by their names, and because the
// simulator must be deterministic. Code without a Disk uses base/os/replace_file.hpp instead.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"

namespace paxledger::storage {

using FillFile = std::function<Result<void>(File&)>;

// `temporary` must be in the directory of `path`. It may be large, so it is removed after an error.
Result<void> write_atomically(Disk& disk, const std::string& temporary, const std::string& path,
                              const FillFile& fill);

// Writes a small file through PATH.new. After an error, that file stays until the next call.
Result<void> write_atomically(Disk& disk, const std::string& path, std::string_view bytes);

}  // namespace paxledger::storage
