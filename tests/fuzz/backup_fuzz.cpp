// Both formats of backups, and the state that a backup or a snapshot holds. A mutation of
// compressed bytes only tests Zstandard, so the targets also take the plain content and compress it
// themselves.
#include <zstd.h>

#include "base/invariant.hpp"
#include "base/os/input_file.hpp"
#include "core/engine/checkpoints/snapshot.hpp"
#include "core/kv/runs/run_list.hpp"
#include "core/kv/user.hpp"
#include "fuzz/forged_state.hpp"
#include "fuzz/memory_files.hpp"
#include "fuzz/samples.hpp"
#include "fuzz/target.hpp"
#include "operations/backup/files/file_kind.hpp"
#include "operations/backup/files/history_backup.hpp"

namespace paxledger::fuzz {
namespace {

constexpr std::string_view kStateBackupMagic = "paxledger/backup/2\n";
constexpr std::string_view kHistoryMagic = "paxledger/history/3\n";
constexpr std::size_t kHistoryHeadBytes = kHistoryMagic.size() + 12;
constexpr std::uint8_t kRangeKind = 4;
constexpr std::size_t kUserEntryBytesMax = 4096;  // It keeps the seeds of states small.

std::string compressed(std::string_view plain) {
  std::string frame(ZSTD_compressBound(plain.size()), '\0');
  frame.resize(ZSTD_compress(frame.data(), frame.size(), plain.data(), plain.size(), 1));
  return frame;
}

std::string decompressed_sample(std::string_view frame) {
  std::string plain(std::size_t{1} << 20, '\0');
  const std::size_t size = ZSTD_decompress(plain.data(), plain.size(), frame.data(), frame.size());
  invariant(ZSTD_isError(size) == 0, "the sample can be decompressed");
  plain.resize(size);
  return plain;
}

bool fuzz_backup(std::string_view input) {
  (void)backup::kind_of_file(input);
  const MemoryFile memory(backup::is_backup(input) ? std::string(input) : compressed(input));
  os::InputFile file = memory.open();
  return backup::read_backup(file, std::nullopt, {}).ok();
}

Seeds backup_seeds() {
  const std::string file = sample("85e0529/backup-etcd/data.backup");
  return {file, decompressed_sample(file)};
}

// Applies `convert` to the content of each record of a backup with history.
std::string convert_records(std::string_view records, std::string (*convert)(std::string_view)) {
  std::string converted;
  for (ByteReader in(records); !in.empty();) {
    converted += in.bytes(1);
    append_sized(converted, convert(in.sized()));
  }
  return converted;
}

std::string history_file_of(std::string_view plain_records) {
  const std::string records = convert_records(plain_records, compressed);
  std::string file(kHistoryMagic);
  append_le(file, std::uint64_t{kHistoryHeadBytes + records.size()});
  append_le(file, std::uint32_t{0});  // This is the checksum.
  return file + records;
}

bool fuzz_history_backup(std::string_view input) {
  const bool is_whole_file = input.starts_with("paxledger/");
  const MemoryFile memory(is_whole_file ? std::string(input) : history_file_of(input));
  os::InputFile file = memory.open();
  return backup::read_history_backup(file, std::nullopt, {}).ok();
}

std::string sample_history_records() {
  const std::string file = sample("history-2/backup-kept-history/data.backup");
  return convert_records(std::string_view(file).substr(kHistoryHeadBytes), decompressed_sample);
}

Seeds history_backup_seeds() {
  const std::string records = sample_history_records();
  return {records, history_file_of(records)};
}

bool fuzz_backup_range(std::string_view input) {
  const auto range = backup::HistoryRange::decode(SharedBytes::copy_of(input));
  if (!range) return false;
  (void)range->check_notes(ClusterId(1));
  std::size_t visited = 0;
  range->visit([&visited](const kv::Difference&, bool) { ++visited; });
  invariant(visited == range->changes.size(), "each change is visited");
  return true;
}

Seeds backup_range_seeds() {
  const std::string records = sample_history_records();
  Seeds seeds;
  for (ByteReader in(records); !in.empty();) {
    const auto kind = in.number<std::uint8_t>();
    const std::string_view content = in.sized();
    if (kind == kRangeKind) seeds.emplace_back(content);
  }
  return seeds;
}

// The input is `length:u32 page content`: the head page of a topic, and the content of its
// messages.
bool fuzz_backup_messages(std::string_view input) {
  ByteReader in(input);
  kv::Tree state;
  state.put({kv::RunList(state, "t#topic/").page_key(kv::kHeadBound), in.sized()});
  auto places = kv::decode_placed(in.rest());
  if (!places) return false;
  const auto check = [](const backup::KeptRun& kept, std::span<const std::string_view> values) {
    invariant(values.size() == kept.run.count, "each message of a run has a value");
    return Result<void>();
  };
  backup::MessageSearch search(state, check);
  return search.add(backup::SignedMessages{{}, std::move(*places)}) &&
         search.finish().is_complete();
}

Seeds backup_messages_seeds() {
  const kv::Location at{Height(7), 1, 2};
  std::string seed;
  append_sized(seed, kv::RunPage{.runs = {{Revision(5), 2, at}}}.encode());
  kv::append_placed(seed, {at, {"first", "second"}});
  return {seed};
}

// The input is `height:u64 chain:bytes[32] entry*`. It is read as a backup and as a snapshot.
bool fuzz_forged_state(std::string_view input) {
  ByteReader in(input);
  const ledger::Checkpoint checkpoint{ClusterId(1), in.id<Height>(), in.digest()};
  const std::string_view entries = in.rest();
  const ForgedState state(checkpoint, entries);

  std::string content(kStateBackupMagic);
  append_sized(content, state.proof({}));
  const bool is_backup = fuzz_backup(content);

  engine::SnapshotDecoder snapshot(checkpoint.cluster);
  if (!snapshot.add(ledger::encode_checkpoint(state.record()))) return false;
  if (!snapshot.add(entries)) return false;
  return snapshot.finish().ok() && is_backup;
}

Seeds forged_state_seeds() {
  Seeds seeds;
  for (const char* const path :
       {"85e0529/backup-etcd/data.backup", "85e0529/backup-users/data.backup"}) {
    std::string entries;
    const auto keep = [&entries](const kv::Entry& entry) {
      const bool has_room = entries.size() + entry.encoded_size() < kUserEntryBytesMax;
      if (has_room || kv::is_system_key(entry.key)) kv::append_entry(entries, entry);
      return Result<void>();
    };
    os::InputFile file = MemoryFile(sample(path)).open();
    const ledger::Checkpoint checkpoint =
        backup::read_backup(file, std::nullopt, {}, keep)->checkpoint;
    std::string& seed = seeds.emplace_back();
    append_le(seed, checkpoint.height.value());
    seed += checkpoint.chain.view();
    seed += entries;
  }
  return seeds;
}

}  // namespace

Targets backup_targets() {
  return {{"backup", fuzz_backup, backup_seeds},
          {"history_backup", fuzz_history_backup, history_backup_seeds},
          {"backup_stretch", fuzz_backup_range, backup_range_seeds},
          {"backup_messages", fuzz_backup_messages, backup_messages_seeds},
          {"forged_state", fuzz_forged_state, forged_state_seeds, /*quick_inputs=*/500}};
}

}  // namespace paxledger::fuzz
