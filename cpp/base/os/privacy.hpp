// Closes existing files and folders to the other users of the machine.
#pragma once

#include <filesystem>

#include "base/result.hpp"

namespace paxledger::os {

// Takes all rights from the group and from others. It skips a path that is missing. Errors: io.
[[nodiscard]] Result<void> make_private(const std::filesystem::path& path);

// Does the same for standard output, if the shell has redirected it to a file. Returns whether it
// is a file.
bool make_standard_output_private();

}  // namespace paxledger::os
