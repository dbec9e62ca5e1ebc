// Writes small files that processes read while others write them.
#pragma once

#include <filesystem>
#include <string_view>

#include "base/result.hpp"

namespace paxledger::config {

// Readers see the old content or the new one. After a power loss, the file may be empty. Errors:
// io.
[[nodiscard]] Result<void> replace_file(const std::filesystem::path& file, std::string_view text);

// The same, but a power loss leaves the old content or the new one, and after the call the new one.
[[nodiscard]] Result<void> replace_file_durably(const std::filesystem::path& file,
                                                std::string_view text);

}  // namespace paxledger::config
