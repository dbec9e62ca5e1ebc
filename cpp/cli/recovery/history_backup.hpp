// The file of `backup --history` (docs/reference/proof-format.md#backups-with-history).
//
//   file   := "paxledger/history/1\n" length:u64 crc:u32 page* { blocks* seal }+
//   page   := record of kind 1        a proof, as in a backup: the state before the first block
//   blocks := record of kind 2        { length:u32 block }+
//   seal   := record of kind 3        a proof of the head of the chain, at a signed checkpoint
//   record := kind:u8 length:u32 zstd(content)
//
// Only the first `length` bytes count. So a continuation is atomic, and a cut file is found.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "cli/recovery/backup_file.hpp"
#include "ledger/block.hpp"
#include "storage/disk/disk.hpp"

namespace paxledger::cli {

inline constexpr std::string_view kHistoryBackupMagic = "paxledger/history/1\n";

// The keys that a seal proves.
[[nodiscard]] kv::KeyRange sealed_range();

// The state at a checkpoint, as far as a seal tells.
struct Seal {
  ledger::Checkpoint checkpoint;
  Digest head;
  Revision revision;
  std::string note;

  // Does not check the signatures. Errors: unverified.
  [[nodiscard]] static Result<Seal> of(std::string_view proof);
};

struct HistoryBackup {
  std::optional<ledger::Checkpoint> start;  // nothing: it begins with block 1
  Revision start_revision;
  Seal end;
  std::uint64_t length = 0;  // of the file, as far as it counts

  [[nodiscard]] Height first_block() const { return start ? start->height.next() : Height(1); }
};

// Both may be empty. What they get is verified only once the reading has succeeded.
struct HistoryVisitor {
  EntryVisitor entry;  // of the state before the first block
  std::function<Result<void>(const ledger::Block&)> block;
};

// Verifies all of it; the signatures of the last seal only if `keys` are given. Errors: io,
// unverified, configuration (a newer format), those of `visit`.
[[nodiscard]] Result<HistoryBackup> read_history_backup(
    net::InputFile& file, const std::optional<ledger::ClusterKeys>& keys,
    const HistoryVisitor& visit = {});

// Errors of all functions: io, disk_full.
class HistoryBackupWriter {
 public:
  // `length`: HistoryBackup::length, or 0 for an empty file.
  HistoryBackupWriter(storage::File& file, std::uint64_t length);

  Result<void> add_page(std::string_view proof);
  Result<void> add_block(const ledger::Block& block);
  // Makes all that was added count, durably.
  Result<void> seal(std::string_view proof);

 private:
  Result<void> write_record(char kind, std::string_view content);
  Result<void> write_blocks();

  storage::File& file_;
  std::uint64_t length_;
  std::string blocks_;  // that are not written yet
};

}  // namespace paxledger::cli
