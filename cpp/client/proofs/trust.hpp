// What a client remembers of a cluster, and the files for it.
//
//   file := [ "paxledger/trust/1\n" ] cluster.pub "\n" note
//
// Version 1 is written without its first line, which older programs refuse (docs/decisions/0037).
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "core/ledger/signed_note.hpp"

namespace paxledger::client {

struct Trust {
  std::optional<ledger::ClusterKeys> keys;
  ledger::Checkpoint checkpoint;  // the newest one; height 0 before the first
  std::string note;               // the same with its signatures
};

// Returns an empty Trust if the file does not exist. Errors: io, configuration.
[[nodiscard]] Result<Trust> read_trust(const std::filesystem::path& file);
// Precondition: it has keys and a checkpoint. Errors: io.
[[nodiscard]] Result<void> write_trust(const std::filesystem::path& file, const Trust& trust);
// Keeps the checkpoint. Errors: io, timeout, configuration (no file, or one of another cluster).
[[nodiscard]] Result<void> replace_trusted_keys(const std::filesystem::path& file,
                                                const ledger::ClusterKeys& keys);

// Reads a cluster.pub. Errors: io, configuration.
[[nodiscard]] Result<ledger::ClusterKeys> read_keys(const std::filesystem::path& file);

}  // namespace paxledger::client
