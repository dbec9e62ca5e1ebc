#include "engine/snapshot.hpp"

namespace paxledger::engine {

std::optional<std::string> SnapshotEncoder::next() {
  if (!cursor_) {
    cursor_ = copy_.tree.seek({});
    return ledger::encode_checkpoint(copy_.record);
  }
  std::string piece;
  while (const auto entry = cursor_->next()) {
    kv::append_entry(piece, *entry);
    if (piece.size() >= piece_bytes_) break;
  }
  if (piece.empty()) return std::nullopt;
  return piece;
}

Result<void> SnapshotDecoder::add(std::string_view piece) {
  if (!copy_.is_signed()) {
    auto record = ledger::decode_checkpoint(piece);
    if (!record) return record.error();
    if (record->checkpoint.cluster != cluster_) {
      return Error{ErrorCode::damaged, "the snapshot belongs to another cluster"};
    }
    copy_.record = std::move(*record);
    return {};
  }
  for (ByteReader in(piece); !in.empty();) {
    const kv::Entry entry = kv::read_entry(in);
    if (in.failed() || entry.key.size() > kv::kKeyBytesMax) {
      return Error{ErrorCode::damaged, "the snapshot has a malformed entry"};
    }
    copy_.tree.put(entry);
  }
  // Hash the new entries while they are in the processor's cache.
  static_cast<void>(copy_.tree.digest());
  return {};
}

Result<AppliedState> SnapshotDecoder::finish() {
  if (copy_.tree.digest() != copy_.record.checkpoint.state) {
    return Error{ErrorCode::damaged, "the entries of the snapshot do not match its checkpoint"};
  }
  return AppliedState::restore(std::move(copy_));
}

}  // namespace paxledger::engine
