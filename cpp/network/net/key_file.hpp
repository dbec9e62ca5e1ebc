// Secret keys in files.
#pragma once

#include <filesystem>
#include <string>

#include "base/result.hpp"
#include "network/net/sockets/curve.hpp"

namespace paxledger::net {

// The keys of this file. Draws them if it does not exist; then only its owner may read it, and
// it survives a power loss. Errors: io, configuration (it has no secret key).
[[nodiscard]] Result<KeyPair> read_or_make_key(const std::string& file);

// Each makes something survive a power loss: the content of a file, the name of a file, and a
// folder with the parents that it lacks. Errors: io.
[[nodiscard]] Result<void> sync_path(const std::filesystem::path& path);
[[nodiscard]] Result<void> sync_folder_of(const std::filesystem::path& file);
[[nodiscard]] Result<void> make_folder_durably(const std::filesystem::path& folder);

}  // namespace paxledger::net
