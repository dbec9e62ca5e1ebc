// A backup: the proofs of the whole state at one checkpoint (docs/reference/proof-format.md).
//
//   file := zstd("paxledger/backup/1\n" { length:u32 proof:bytes[length] }+)
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>

#include "base/result.hpp"
#include "client/transport/spool.hpp"
#include "kv/commands/origin.hpp"
#include "kv/leases/leases.hpp"
#include "kv/tree/tree.hpp"
#include "ledger/signed_note.hpp"
#include "net/input_file.hpp"

namespace paxledger::cli {

struct BackupSummary {
  ledger::Checkpoint checkpoint;
  std::uint64_t keys = 0;  // without system keys

  Revision revision;  // of the newest change
  kv::Origin origin;
  std::map<LeaseId, kv::Lease> leases;
};

// Replaces `file`, atomically and durably, by one that only its owner can read. Reads it back
// before that. Or writes to a stream. Errors: io, unverified (the proofs of `pages` are not those
// of a whole state).
[[nodiscard]] Result<BackupSummary> write_backup(const std::filesystem::path& file,
                                                 client::Spool& pages);

// Whether a file with these first bytes is a backup.
[[nodiscard]] bool is_backup(std::string_view start);

// Verifies a backup; its signatures only if `keys` are given. Calls `visit` for each entry of a
// verified page. Errors: io, unverified, those of `visit`.
using EntryVisitor = std::function<Result<void>(const kv::Entry&)>;
[[nodiscard]] Result<BackupSummary> read_backup(net::InputFile& file,
                                                const std::optional<ledger::ClusterKeys>& keys,
                                                const EntryVisitor& visit = {});

}  // namespace paxledger::cli
