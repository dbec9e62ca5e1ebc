// Looks at the file that a backup, an export, a receipt or a proof would replace.
//
// Each of them replaces only an empty file, or one of its own kind and cluster.
#pragma once

#include <cstddef>
#include <filesystem>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace paxledger::os {

// Returns up to `size` bytes, and none if there is no such file. Errors: io, also if it is no
// regular file.
[[nodiscard]] Result<std::string> read_existing_start(const std::filesystem::path& file,
                                                      std::size_t size);

// Returns the refusal to replace a file. `what` continues "FILE is".
[[nodiscard]] Error not_replaced(const std::filesystem::path& file, std::string_view what);

}  // namespace paxledger::os
