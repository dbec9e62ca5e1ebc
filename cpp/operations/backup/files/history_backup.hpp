// The file of `backup --history` (docs/spec/proof-format.md#backups-with-history).
//
//   file   := "paxledger/history/1\n" length:u64 crc:u32 page* { blocks* seal }+
//           | "paxledger/history/2\n" length:u64 crc:u32 [ page+ range* ] { blocks* seal }+
//           | "paxledger/history/3\n" length:u64 crc:u32 [ page+ messages* range* ] { blocks* seal
//           }+
//   page   := record of kind 1        a proof, as in a backup: the state before the first block
//   blocks := record of kind 2        { length:u32 block }+
//   seal   := record of kind 3        a proof of the head of the chain, at a signed checkpoint
//   range := record of kind 4       changes before the first state (range.hpp)
//   messages := record of kind 5    kept messages of the first state (signed_messages.hpp)
//   record := kind:u8 length:u32 zstd(content)
//
// Only the first `length` bytes count. So a continuation is atomic, and a cut file is found.
//
// Each run ends with a seal, which vouches for all blocks before it. So after damage, the file up
// to the last seal before that place is still a whole backup (docs/decisions/0089).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/os/input_file.hpp"
#include "core/ledger/block.hpp"
#include "disk/storage/disk/disk.hpp"
#include "operations/backup/files/backup_file.hpp"
#include "operations/backup/files/history_range.hpp"

namespace paxledger::backup {

// Returns the keys that a seal proves.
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
  Timestamp end_time;        // of the last block; 0 if it has none
  std::uint64_t length = 0;  // of the file, as far as it counts
  unsigned version = 1;
  bool is_start_logged = false;  // One of its blocks has the checkpoint `start`.
  // The backup has the changes after the first revision of each pair, up to the second. The pairs
  // rise, and there is a gap between each two.
  std::vector<std::pair<Revision, Revision>> kept;
  MessageCensus messages;  // of the first state
  // The first problem of a damaged file. The other members then describe its intact part.
  std::optional<Error> damage;

  // Errors: unverified, which names the damage and the last good moment.
  [[nodiscard]] Result<void> check_intact() const;
  // Returns a text such as "revision 17 (2026-01-31T12:00:00.123456Z)".
  [[nodiscard]] std::string end_text() const;

  // Returns the lowest revision after which it has every change up to `until`. If it lacks `until`
  // itself, the result is the next revision that it has.
  [[nodiscard]] Revision floor_below(Revision until) const;
  [[nodiscard]] Revision history_revision() const { return floor_below(start_revision); }
  [[nodiscard]] Height first_block() const { return start ? start->height.next() : Height(1); }
};

[[nodiscard]] bool logs_checkpoint(const ledger::Block& block,
                                   const ledger::Checkpoint& checkpoint);

// Each function may be empty. What they get is verified only once the reading has succeeded, and
// a block only if it is not above the `end` of the result.
struct HistoryVisitor {
  EntryVisitor entry;  // of the state before the first block
  std::function<Result<void>(const ledger::Block&)> block;
  std::function<void(const HistoryRange&)> range;
  std::function<Result<void>(const SignedMessages&)> messages;
};

// Verifies the whole file. With `keys`, it also checks the signatures of the last seal, and leaves
// out the ranges and messages that no majority has signed. Errors: io, unverified, configuration (a
// newer format), those of `visit`.
[[nodiscard]] Result<HistoryBackup> read_history_backup(
    os::InputFile& file, const std::optional<ledger::ClusterKeys>& keys, const Observer& observer,
    const HistoryVisitor& visit = {});

// Does the same, but accepts a damaged file if a seal precedes the damage. It then ends at the last
// such seal, and sets `damage`. A record of a range or of messages with a wrong checksum is left
// out, and the reading continues, since no other record depends on it.
[[nodiscard]] Result<HistoryBackup> read_intact_part(os::InputFile& file,
                                                     const std::optional<ledger::ClusterKeys>& keys,
                                                     const Observer& observer,
                                                     const HistoryVisitor& visit = {});

// Errors of all functions: io, disk_full.
class HistoryBackupWriter {
 public:
  // Adds to what `backup` says that the file has. By default, it begins the file.
  // A seal gives the file the newest version.
  // Precondition: the file is not damaged.
  explicit HistoryBackupWriter(storage::File& file, const HistoryBackup& backup = {});

  Result<void> add_page(std::string_view proof);
  Result<void> add_messages(std::string_view record);
  Result<void> add_range(const HistoryRange& range);
  Result<void> add_block(const ledger::Block& block);
  // Commits all that was added, durably.
  Result<void> seal(std::string_view proof);

 private:
  Result<void> write_record(char kind, std::string_view content);
  Result<void> write_blocks();

  storage::File& file_;
  std::uint64_t sealed_length_;
  std::uint64_t length_;
  std::string blocks_;  // blocks that are not written yet
};

}  // namespace paxledger::backup
