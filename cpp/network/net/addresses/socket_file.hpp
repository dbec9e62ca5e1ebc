// Unix sockets at paths of any length. The system itself takes at most 107 bytes.
#pragma once

#include <filesystem>

namespace paxledger::net {

// Both return false after a failure, and leave its reason in errno.
[[nodiscard]] bool bind_to_file(int socket, const std::filesystem::path& file);
[[nodiscard]] bool connect_to_file(int socket, const std::filesystem::path& file);

}  // namespace paxledger::net
