// A snapshot: the state at a checkpoint, in pieces. Storage puts them into a file.
//
//   first piece  := the signed checkpoint (core/ledger/checkpoint.hpp)
//   other pieces := entry+ (core/kv/entry.hpp), by rising keys
#pragma once

#include <optional>
#include <string>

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

// Errors: damaged.
class SnapshotDecoder {
 public:
  explicit SnapshotDecoder(ClusterId cluster) : cluster_(cluster) {}

  Result<void> add(std::string_view piece);
  // The entries so far. If another thread hashes a copy meanwhile, finish() has less to do.
  [[nodiscard]] const kv::Tree& tree() const { return copy_.tree; }
  // Checks the entries against the checkpoint.
  Result<AppliedState> finish();

 private:
  ClusterId cluster_;
  StateCopy copy_;
};

// A snapshot replaces a node's history, so its sender alone must not be able to make one up.
// Returns whether another node signed it, with the key that `own` has for it. A node that knows no
// such key, for example a new one, must trust the sender.
[[nodiscard]] bool is_vouched_for(std::string_view first_piece, const AppliedState& own,
                                  NodeId self, NodeId sender);

}  // namespace paxledger::engine
