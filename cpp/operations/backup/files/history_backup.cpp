#include "operations/backup/files/history_backup.hpp"

#include <zstd.h>

#include <algorithm>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "cmdline/terminal/format.hpp"
#include "cmdline/terminal/streams.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/ledger/chain.hpp"
#include "disk/storage/disk/large_files.hpp"
#include "operations/backup/concat.hpp"
#include "operations/backup/files/file_kind.hpp"
#include "operations/backup/files/history_header.hpp"

namespace paxledger::backup {
namespace {

constexpr char kPageRecord = 1;
constexpr char kBlocksRecord = 2;
constexpr char kSealRecord = 3;
constexpr char kRangeRecord = 4;
constexpr char kMessagesRecord = 5;
constexpr std::size_t kRecordHeaderBytes = 5;
constexpr std::size_t kBlocksRecordBytes = std::size_t{4} << 20;
constexpr std::size_t kRecordBytesMax = std::size_t{1} << 29;  // more than the largest block

// Returns nothing if the frame is damaged.
std::optional<SharedBytes> unpack_record(std::string_view packed) {
  const auto size = ZSTD_getFrameContentSize(packed.data(), packed.size());
  if (size > kRecordBytesMax) return std::nullopt;
  std::string content(size, '\0');
  if (ZSTD_decompress(content.data(), size, packed.data(), packed.size()) != size) {
    return std::nullopt;
  }
  return SharedBytes(std::move(content));
}

class HistoryReader {
 public:
  HistoryReader(os::InputFile& file, const std::optional<ledger::ClusterKeys>& keys,
                const Observer& observer, const HistoryVisitor& visit)
      : file_(file),
        keys_(keys),
        observer_(observer),
        visit_(visit),
        pages_(std::nullopt, [this](const kv::Entry& entry) {
          if (entry.key == kv::kEngineKey) start_head_ = ByteReader(entry.value).digest();
          if (entry.key.starts_with(kv::kSignerPrefix) &&
              entry.key.size() == kv::kSignerPrefix.size() + sizeof(std::uint64_t) &&
              entry.value.size() == ledger::kPublicKeyBytes) {
            const NodeId node(static_cast<std::uint32_t>(kv::number_of(entry.key)));
            first_signers_[node] = entry.value;
          }
          return visit_.entry ? visit_.entry(entry) : Result<void>();
        }) {}

  Result<HistoryBackup> run() {
    RETURN_IF_ERROR(read_header());
    if (const auto read = read_records(); !read) {
      if (has_visitor_failed_ || read.error().code != ErrorCode::unverified) return read.error();
      note_damage(read.error());
    }
    if (backup_.length == 0) {
      return Error{ErrorCode::unverified, backup_.damage->message + "; no moment in it is intact"};
    }
    RETURN_IF_ERROR(read_rest());
    if (messages_) backup_.messages = messages_->finish();
    return std::move(backup_);
  }

 private:
  void note_damage(const Error& error) {
    if (!backup_.damage) backup_.damage = error;
  }

  // The records can be checked without the header, which only tells where they end.
  Result<void> read_header() {
    ASSIGN_OR_RETURN(bytes, read(HistoryHeader::kBytes));
    const auto header = HistoryHeader::by_checksum(bytes);
    if (!header) RETURN_IF_ERROR(check_version(bytes, kHistoryBackupMagic));
    if (!header || header->encode() != bytes) note_damage(invalid_backup("its header is damaged"));
    backup_.version = header ? header->version : HistoryHeader::kVersionMax;
    if (header) length_ = header->length;
    return {};
  }

  Result<void> read_records() {
    char kind = 0;
    while (offset_ < length_) {
      observer_.progress("reading the backup: " + terminal::amount_read(file_));
      RETURN_IF_ERROR(observer_.check_not_cancelled());
      const std::uint64_t record_at = offset_;
      ASSIGN_OR_RETURN(head, read(kRecordHeaderBytes));
      kind = head.front();
      const std::size_t packed_size = read_le<std::uint32_t>(head, 1);
      ASSIGN_OR_RETURN(packed, read(std::min(packed_size, kRecordBytesMax)));
      if (const auto content = unpack_record(packed)) {
        RETURN_IF_ERROR(take(kind, *content));
        continue;
      }
      const Error damage = invalid_backup(concat("a record is damaged, at byte ", record_at));
      if ((kind != kRangeRecord && kind != kMessagesRecord) || !takes_ranges_) return damage;
      note_damage(damage);
    }
    if (kind != kSealRecord) return invalid_backup("it does not end with a checkpoint");
    return {};
  }

  // Reads what follows the damage, or what an interrupted run has left, so that a pipe can be
  // rewound.
  Result<void> read_rest() {
    while (!file_.size()) {
      RETURN_IF_ERROR(observer_.check_not_cancelled());
      ASSIGN_OR_RETURN(rest, file_.read(kBlocksRecordBytes));
      if (rest.empty()) break;
    }
    return {};
  }

  Result<std::string> read(std::size_t size) {
    offset_ += size;
    if (offset_ > length_) return invalid_backup("a record goes beyond its end");
    auto bytes = file_.read(size);
    if (!bytes && bytes.error().reason == Reason::bad_sector) {
      return invalid_backup(bytes.error().message);
    }
    if (bytes && bytes->size() < size) return invalid_backup("the file is truncated");
    return bytes;
  }

  Result<void> take(char kind, const SharedBytes& content) {
    if (kind == kPageRecord && !has_begun_ && (!backup_.start || !pages_.is_complete())) {
      auto added = pages_.add(content.view());
      backup_.start = pages_.summary().checkpoint;
      return added;
    }
    if (!std::exchange(has_begun_, true) && backup_.start) {
      if (!pages_.is_complete()) return invalid_backup("pages are missing");
      chain_.emplace(backup_.start->height, start_head_);
      backup_.start_revision = pages_.summary().revision;
      messages_.emplace(pages_.summary().topics);
    }
    if (kind == kMessagesRecord && backup_.version >= 3 && backup_.start && takes_ranges_) {
      return take_messages(content.view());
    }
    if (kind == kRangeRecord && backup_.version >= 2 && backup_.start && takes_ranges_) {
      return take_range(content);
    }
    takes_ranges_ = false;
    if (kind == kSealRecord) return take_seal(content.view());
    if (kind != kBlocksRecord) return invalid_backup("a record is out of place");
    for (ByteReader in(content.view()); !in.empty();) {
      const auto block = ledger::decode_block(SharedBytes::copy_of(in.sized()));
      if (!block) return invalid_backup(block.error().message);
      // The seal tells whether this is the genesis of its cluster.
      if (!chain_) {
        start_head_ = block->header.previous;
        chain_.emplace(Height(0), start_head_);
      }
      if (auto linked = chain_->append(*block); !linked)
        return invalid_backup(linked.error().message);
      // Other keys may have signed the first state. The blocks after it vouch for it.
      if (backup_.start && !backup_.is_start_logged) {
        backup_.is_start_logged = logs_checkpoint(*block, *backup_.start);
      }
      time_ = block->header.proposal.timestamp;
      if (!visit_.block) continue;
      const auto visited = visit_.block(*block);
      has_visitor_failed_ = !visited;
      if (has_visitor_failed_) return visited.error();
    }
    return {};
  }

  Result<void> take_messages(std::string_view content) {
    ASSIGN_OR_RETURN(messages, SignedMessages::decode(content, backup_.start->cluster));
    if (keys_ && !has_majority(messages.note)) return {};
    RETURN_IF_ERROR(messages_->add(messages));
    auto visited = visit_.messages ? visit_.messages(messages) : Result<void>();
    has_visitor_failed_ = !visited;
    return visited;
  }

  Result<void> take_range(const SharedBytes& content) {
    ASSIGN_OR_RETURN(range, HistoryRange::decode(content));
    if (range.since < ranges_end_ || range.until > backup_.start_revision) {
      return invalid_backup("a record is out of place");
    }
    ranges_end_ = range.until;
    RETURN_IF_ERROR(range.check_notes(backup_.start->cluster));
    if (keys_ && !has_majority(range.changes_note)) return {};
    if (keys_ && !has_majority(range.differences_note)) range.forget_earlier_values();
    if (!backup_.kept.empty() && backup_.kept.back().second == range.since) {
      backup_.kept.back().second = range.until;
    } else {
      backup_.kept.emplace_back(range.since, range.until);
    }
    if (visit_.range) visit_.range(range);
    return {};
  }

  // The keys may have changed since the file began. Its last seal vouches for those of that time.
  [[nodiscard]] bool has_majority(std::string_view note) const {
    if (note.empty()) return false;
    if (2 * ledger::signers_of(note, *keys_).size() > keys_->keys.size()) return true;
    const std::size_t voters = std::max(keys_->keys.size(), first_signers_.size());
    return 2 * ledger::signers_of(note, {keys_->cluster, first_signers_}).size() > voters;
  }

  Result<void> take_seal(std::string_view proof) {
    ASSIGN_OR_RETURN(seal, Seal::of(proof));
    const ledger::Checkpoint& checkpoint = seal.checkpoint;
    if (!chain_ || chain_->height() != checkpoint.height || chain_->hash() != seal.head) {
      return invalid_backup("its blocks do not lead to checkpoint " +
                            std::to_string(checkpoint.height.value()));
    }
    if (backup_.start ? !backup_.is_start_logged && checkpoint != backup_.start
                      : start_head_ != ledger::genesis(checkpoint.cluster)) {
      return invalid_backup("its blocks do not continue its first state");
    }
    backup_.end = std::move(seal);
    backup_.end_time = time_;
    backup_.length = offset_;
    return {};
  }

  os::InputFile& file_;
  const std::optional<ledger::ClusterKeys>& keys_;
  const Observer& observer_;
  const HistoryVisitor& visit_;
  PageChecker pages_;
  HistoryBackup backup_;  // `length` is 0 until the first seal
  std::uint64_t offset_ = 0;
  std::uint64_t length_ = UINT64_MAX;  // The header gives it, unless that is damaged.
  Timestamp time_;                     // of the last block that was read
  bool has_visitor_failed_ = false;    // A visitor's error does not mean that the file is damaged.
  bool has_begun_ = false;             // All pages were read.
  Digest start_head_;
  std::map<NodeId, std::string> first_signers_;  // the keys in the first state
  std::optional<MessageSearch> messages_;        // of the first state
  bool takes_ranges_ = true;                     // and messages
  Revision ranges_end_;
  std::optional<ledger::Chain> chain_;
};

}  // namespace

bool logs_checkpoint(const ledger::Block& block, const ledger::Checkpoint& checkpoint) {
  const auto commands = ledger::split_ops(block.ops.view(), block.header.op_count);
  return commands && std::ranges::any_of(*commands, [&](std::string_view bytes) {
           const auto command = kv::parse_command(bytes);
           const auto* const logged = command ? command->as<kv::LogCheckpoint>() : nullptr;
           if (logged == nullptr) return false;
           const auto record = ledger::decode_checkpoint(logged->record);
           return record && record->checkpoint == checkpoint;
         });
}

Result<void> HistoryBackup::check_intact() const {
  if (!damage) return {};
  const std::uint64_t last = end.revision.value();
  return Error{ErrorCode::unverified,
               concat(damage->message, ". The last good moment is ", end_text(),
                      "; name it or an earlier one, as in `restore --at ", last,
                      "`, `diff --until ", last, "` or `undo --since ", last, "`")};
}

std::string HistoryBackup::end_text() const {
  std::string text = concat("revision ", end.revision.value());
  if (end_time == Timestamp(0)) return text;
  return concat(text, " (", terminal::format_time(end_time.microseconds()), ")");
}

Revision HistoryBackup::floor_below(Revision until) const {
  for (const auto& [since, last] : kept) {
    if (until <= last) return since;
  }
  return start_revision;
}

kv::KeyRange sealed_range() {
  return {std::string(kv::kCountersKey), std::string(kv::kEngineKey) + '\0'};
}

Result<Seal> Seal::of(std::string_view proof) {
  const auto page = kv::decode_proof(proof);
  if (!page) return invalid_backup(page.error().message);
  const auto checkpoint = ledger::parse_note(page->note);
  if (!checkpoint) return invalid_backup(checkpoint.error().message);
  const auto entries = kv::verify_range(page->tree, checkpoint->state, sealed_range());
  if (!entries) return invalid_backup(entries.error().message);
  Seal seal{.checkpoint = *checkpoint, .note = page->note};
  for (const kv::Entry& entry : *entries) {
    if (entry.key == kv::kCountersKey) seal.revision = ByteReader(entry.value).id<Revision>();
    if (entry.key == kv::kEngineKey) seal.head = ByteReader(entry.value).digest();
  }
  return seal;
}

Result<HistoryBackup> read_history_backup(os::InputFile& file,
                                          const std::optional<ledger::ClusterKeys>& keys,
                                          const Observer& observer, const HistoryVisitor& visit) {
  ASSIGN_OR_RETURN(backup, read_intact_part(file, keys, observer, visit));
  RETURN_IF_ERROR(backup.check_intact());
  return backup;
}

Result<HistoryBackup> read_intact_part(os::InputFile& file,
                                       const std::optional<ledger::ClusterKeys>& keys,
                                       const Observer& observer, const HistoryVisitor& visit) {
  ASSIGN_OR_RETURN(backup, HistoryReader(file, keys, observer, visit).run());
  if (!keys) return backup;
  const auto checkpoint = ledger::verify_note(backup.end.note, *keys);
  if (checkpoint) return backup;
  if (!backup.damage) return invalid_backup(checkpoint.error().message);
  return Error{ErrorCode::unverified,
               concat(backup.damage->message, ". These keys do not confirm its intact part, up to ",
                      backup.end_text(), ": ", checkpoint.error().message)};
}

HistoryBackupWriter::HistoryBackupWriter(storage::File& file, const HistoryBackup& backup)
    : file_(file),
      sealed_length_(std::max<std::uint64_t>(backup.length, HistoryHeader::kBytes)),
      length_(sealed_length_) {
  invariant(!backup.damage, "what follows the damage of a file is never overwritten");
}

Result<void> HistoryBackupWriter::write_record(char kind, std::string_view content) {
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context(ZSTD_createCCtx(),
                                                                     ZSTD_freeCCtx);
  if (context == nullptr) return Error{ErrorCode::io, "no memory to compress the backup"};
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_checksumFlag, 1);
  std::string packed(ZSTD_compressBound(content.size()), '\0');
  const std::size_t size =
      ZSTD_compress2(context.get(), packed.data(), packed.size(), content.data(), content.size());
  if (ZSTD_isError(size) != 0) return Error{ErrorCode::io, ZSTD_getErrorName(size)};
  std::string record(1, kind);
  append_sized(record, std::string_view(packed).substr(0, size));
  const std::uint64_t offset = length_;
  length_ += record.size();
  return storage::write_steadily(file_, offset, record);
}

Result<void> HistoryBackupWriter::add_page(std::string_view proof) {
  return write_record(kPageRecord, proof);
}

Result<void> HistoryBackupWriter::add_messages(std::string_view record) {
  return write_record(kMessagesRecord, record);
}

Result<void> HistoryBackupWriter::add_range(const HistoryRange& range) {
  return write_record(kRangeRecord, range.encode());
}

Result<void> HistoryBackupWriter::write_blocks() {
  if (blocks_.empty()) return {};
  return write_record(kBlocksRecord, std::exchange(blocks_, {}));
}

Result<void> HistoryBackupWriter::add_block(const ledger::Block& block) {
  append_sized(blocks_, ledger::encode_block(block));
  if (blocks_.size() < kBlocksRecordBytes) return {};
  return write_blocks();
}

Result<void> HistoryBackupWriter::seal(std::string_view proof) {
  RETURN_IF_ERROR(write_blocks());
  RETURN_IF_ERROR(write_record(kSealRecord, proof));
  invariant(length_ > sealed_length_, "cutting the file removes no sealed run");
  RETURN_IF_ERROR(file_.truncate(length_));  // An interrupted run may have left more.
  // The records must be durable before the header counts them.
  RETURN_IF_ERROR(file_.sync());
  RETURN_IF_ERROR(file_.write_at(0, HistoryHeader{HistoryHeader::kVersionMax, length_}.encode()));
  sealed_length_ = length_;
  return file_.sync();
}

}  // namespace paxledger::backup
