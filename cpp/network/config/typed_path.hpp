// Paths as people write them where no shell expands them.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace paxledger::config {

// Replaces ~, ~USER, $HOME or ${HOME} at the beginning. Errors: configuration, with the reason
// alone (there is no such home folder).
[[nodiscard]] Result<std::filesystem::path> expand_home(std::string_view text);

struct Folder {
  std::filesystem::path path;  // absolute
  std::string warning;         // or empty
};

// The folder that a configuration in the folder `base` means. Errors: configuration, with the
// reason alone. Variables other than HOME are refused: two processes might differ in them, and a
// node would start without its data. A folder that has files under the literal name is kept.
[[nodiscard]] Result<Folder> configured_folder(std::string_view text,
                                               const std::filesystem::path& base);

}  // namespace paxledger::config
