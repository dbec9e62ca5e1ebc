// Keys as text, and the files that hold secrets.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace paxledger::config {

// Whether it has the form of a public or secret key.
[[nodiscard]] bool is_key(std::string_view text);

// Errors: configuration (the file is open to other users).
[[nodiscard]] Result<void> check_private(const std::filesystem::path& path);

// The first word of the file; empty if there is no file. Errors: configuration (it cannot be read,
// or is open to other users).
[[nodiscard]] Result<std::string> read_secret(const std::filesystem::path& path);

}  // namespace paxledger::config
