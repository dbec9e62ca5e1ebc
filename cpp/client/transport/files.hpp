// The few files that a client reads and writes.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::client {

// "cannot WHAT: " and the reason in errno.
[[nodiscard]] Error io_error(const std::string& what);

// The file has its old content or the new one, also after a power loss. Errors: io.
[[nodiscard]] Result<void> write_atomically(const std::filesystem::path& file,
                                            std::string_view bytes);

// Waits for the lock FILE.lock, and holds it while the result lives. Creates the folder. Errors:
// io, timeout.
[[nodiscard]] Result<std::shared_ptr<void>> lock_beside(const std::filesystem::path& file,
                                                        Duration timeout);

}  // namespace paxledger::client
