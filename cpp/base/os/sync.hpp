// Makes files and folders survive a power loss. Errors of all functions: io.
#pragma once

#include <filesystem>

#include "base/result.hpp"

namespace paxledger::os {

// Syncs the content of a file, or the names in a folder.
[[nodiscard]] Result<void> sync_path(const std::filesystem::path& path);
// Syncs the name of a file.
[[nodiscard]] Result<void> sync_folder_of(const std::filesystem::path& file);
// Creates a private folder with the parents that it lacks, and syncs their names.
[[nodiscard]] Result<void> make_folder_durably(const std::filesystem::path& folder);

}  // namespace paxledger::os
