// The state after one block, kept while later blocks are applied.
#pragma once

#include "base/state_hasher.hpp"
#include "core/kv/tree/tree.hpp"
#include "core/ledger/checkpoint.hpp"

namespace paxledger::engine {

struct StateCopy {
  // The record's state digest and signatures are missing until the log has them.
  ledger::SignedCheckpoint record;
  kv::Tree tree;
  std::uint64_t history_bytes = 0;  // of all blocks up to here

  [[nodiscard]] Height height() const { return record.checkpoint.height; }
  [[nodiscard]] bool is_signed() const { return !record.signatures.empty(); }

  // The rest follows from the blocks.
  void hash_into(StateHasher& hasher) const { hasher.add(height(), is_signed()); }
};

}  // namespace paxledger::engine
