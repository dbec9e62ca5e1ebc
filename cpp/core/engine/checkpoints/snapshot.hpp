// A snapshot: the state at a checkpoint, in pieces. Storage puts them into a file.
//
//   first piece  := the signed checkpoint (core/ledger/checkpoint.hpp)
//   other pieces := entry+ (core/kv/entry.hpp), by rising keys
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/engine/state/applied_state.hpp"

namespace paxledger::engine {

class SnapshotEncoder {
 public:
  // A piece ends with the entry that reaches `piece_bytes`.
  SnapshotEncoder(StateCopy copy, std::size_t piece_bytes)
      : copy_(std::move(copy)), piece_bytes_(piece_bytes) {}

  // Nothing after the last piece.
  std::optional<std::string> next(const kv::Tree::Pause& pause = {});
  // False if memory is corrupt: the pieces so far do not match the checkpoint.
  [[nodiscard]] bool is_intact() const { return !cursor_ || cursor_->is_intact(); }

 private:
  StateCopy copy_;
  std::size_t piece_bytes_;
  std::optional<kv::Tree::CheckingCursor> cursor_;
};

// Builds a separate tree for each part of the keys, so that other threads can hash them, and joins
// these at the end. Errors: damaged.
class SnapshotDecoder {
 public:
  // Even of the largest values, a part has several for the lanes of the hash.
  static constexpr std::uint64_t kPartBytes = 7'500'000;
  // Gets each complete part, and may call its digest() in any thread, until finish() is called.
  using HashPart = std::function<void(const kv::Tree&)>;

  explicit SnapshotDecoder(ClusterId cluster, HashPart hash = {})
      : cluster_(cluster), hash_(std::move(hash)), parts_(1) {}

  Result<void> add(std::string_view piece);
  // Checks the entries against the checkpoint.
  Result<AppliedState> finish();

 private:
  ClusterId cluster_;
  HashPart hash_;
  StateCopy copy_;
  std::vector<kv::Tree> parts_;  // by rising keys; the last one is not complete
  std::optional<std::string> last_key_;
};

// A snapshot replaces a node's history, so its sender alone must not be able to make one up.
// Returns whether another node signed it, with the key that `own` has for it. A node that knows no
// such key, for example a new one, must trust the sender.
[[nodiscard]] bool is_vouched_for(std::string_view first_piece, const AppliedState& own,
                                  NodeId self, NodeId sender);

}  // namespace paxledger::engine
