// Saves a receipt or a signed answer. Both hold values, so only the owner can read the file.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>

#include "base/ids.hpp"
#include "base/result.hpp"

namespace paxledger::client {

enum class ProofKind : std::uint8_t { receipt, answer };

// Checks that the file can be written, and is missing, empty, or of this kind and cluster. Without
// a `cluster`, any will do. Errors: io; configuration, if it is another file.
[[nodiscard]] Result<void> check_proof_file(const std::filesystem::path& file, ProofKind kind,
                                            std::optional<ClusterId> cluster);

// Replaces the file atomically, after that check. Errors: those of the check.
[[nodiscard]] Result<void> save_proof_file(const std::filesystem::path& file, ProofKind kind,
                                           ClusterId cluster, std::string_view bytes);

}  // namespace paxledger::client
