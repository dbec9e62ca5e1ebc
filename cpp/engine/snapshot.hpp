// A snapshot: the state at a checkpoint, in pieces. Storage puts them into a file.
//
//   first piece  := the signed checkpoint (ledger/checkpoint.hpp)
//   other pieces := entry+ (kv/entry.hpp), by rising keys
#pragma once

#include <optional>
#include <string>

#include "engine/applied_state.hpp"

namespace paxledger::engine {

class SnapshotEncoder {
 public:
  // A piece ends with the entry that reaches `piece_bytes`.
  SnapshotEncoder(StateCopy copy, std::size_t piece_bytes)
      : copy_(std::move(copy)), piece_bytes_(piece_bytes) {}

  // Nothing after the last piece.
  std::optional<std::string> next();

 private:
  StateCopy copy_;
  std::size_t piece_bytes_;
  std::optional<kv::Tree::Cursor> cursor_;
};

// Errors: damaged.
class SnapshotDecoder {
 public:
  explicit SnapshotDecoder(ClusterId cluster) : cluster_(cluster) {}

  Result<void> add(std::string_view piece);
  // Checks the entries against the checkpoint.
  Result<AppliedState> finish();

 private:
  ClusterId cluster_;
  StateCopy copy_;
};

}  // namespace paxledger::engine
