// Replaces a file atomically: readers see its old content or its new one, never a part.
//
// The new content goes to FILE.partial-XXXXXX, which is then renamed to FILE, or removed after an
// error. The last six characters are random, so several processes may write at the same time.
// Code that works on a storage::Disk uses disk/storage/disk/atomic_write.hpp instead.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace paxledger::os {

// A killed process leaves a file whose name has this part.
inline constexpr std::string_view kPartialInfix = ".partial-";

enum class Sync : std::uint8_t {
  // A power loss leaves the old content or the new one, and after the call the new one.
  file_and_folder,
  // A folder that the user may write but not read cannot be synced, which is no error here.
  file_and_readable_folder,
  // After a power loss, the file may be empty.
  nothing,
};

struct ReplaceOptions {
  Sync sync = Sync::file_and_folder;
  bool is_private = false;  // Only the owner may read the new file. Otherwise the umask decides.
};

// Creates or replaces `file`. Errors: io.
[[nodiscard]] Result<void> replace_file(const std::filesystem::path& file, std::string_view bytes,
                                        const ReplaceOptions& options = {});

// Does the same for content that does not fit into memory. `write` gets the path of the empty
// temporary file, and must fill and sync it. Errors: io, and those of `write`.
[[nodiscard]] Result<void> replace_file_with(
    const std::filesystem::path& file,
    const std::function<Result<void>(const std::string& path)>& write,
    const ReplaceOptions& options = {});

}  // namespace paxledger::os
