#include "core/engine/checkpoints/snapshot.hpp"
#include "base/try.hpp"
#include "core/ledger/signed_note.hpp"

namespace paxledger::engine {

std::optional<std::string> SnapshotEncoder::next(const kv::Tree::Pause& pause) {
  constexpr std::size_t kBytesPerPause = std::size_t{16} << 10;
  if (!cursor_) {
    cursor_.emplace(std::move(copy_.tree));
    return ledger::encode_checkpoint(copy_.record);
  }
  std::string piece;
  piece.reserve(piece_bytes_ + piece_bytes_ / 8);
  while (const auto entry = cursor_->next()) {
    const std::size_t before = piece.size();
    kv::append_entry(piece, *entry);
    if (piece.size() >= piece_bytes_) break;
    if (pause && piece.size() / kBytesPerPause != before / kBytesPerPause) pause();
  }
  if (piece.empty()) return std::nullopt;
  return piece;
}

Result<void> SnapshotDecoder::add(std::string_view piece) {
  if (!copy_.is_signed()) {
    ASSIGN_OR_RETURN(record, ledger::decode_checkpoint(piece));
    if (record.checkpoint.cluster != cluster_) {
      return Error{ErrorCode::damaged, "the snapshot belongs to another cluster"};
    }
    copy_.record = std::move(record);
    return {};
  }
  std::vector<kv::Entry> entries;
  for (ByteReader in(piece); !in.empty();) {
    const kv::Entry entry = kv::read_entry(in);
    if (in.failed() || entry.key.size() > kv::kKeyBytesMax) {
      return Error{ErrorCode::damaged, "the snapshot has a malformed entry"};
    }
    if (entries.empty() ? entry.key <= last_key_ : entry.key <= entries.back().key) {
      return Error{ErrorCode::damaged, "the entries of the snapshot are not in order"};
    }
    entries.push_back(entry);
  }
  if (!entries.empty()) last_key_ = entries.back().key;
  parts_.back().put_all(entries);
  if (parts_.back().encoded_bytes() < kPartBytes) return {};
  if (hash_) hash_(parts_.back());
  parts_.emplace_back();
  return {};
}

Result<AppliedState> SnapshotDecoder::finish() {
  for (kv::Tree& part : parts_) {
    if (part.size() > 0) copy_.tree.graft(part.cut({}));
  }
  if (copy_.tree.digest() != copy_.record.checkpoint.state) {
    return Error{ErrorCode::damaged, "the entries of the snapshot do not match its checkpoint"};
  }
  return AppliedState::restore(std::move(copy_));
}

bool is_vouched_for(std::string_view first_piece, const AppliedState& own, NodeId self,
                    NodeId sender) {
  const auto record = ledger::decode_checkpoint(first_piece);
  if (!record) return false;
  for (const ledger::Signature& signature : record->signatures) {
    if (signature.node != sender && signature.public_key == own.signing_key(signature.node) &&
        ledger::is_signed(record->checkpoint, signature)) {
      return true;
    }
  }
  for (const auto& [node, incarnation] : own.membership().voters()) {
    if (node != self && node != sender && !own.signing_key(node).empty()) return false;
  }
  return true;
}

}  // namespace paxledger::engine
