// An operation (kv/commands/operation.hpp) that tells every node to give up its old blocks. The
// state only keeps a mark; upkeep/chores/pruner.cpp does the work.
//
// In the tree:  kPruneKey  →  first:u64 asked_at:u64
#pragma once

#include <algorithm>

#include "base/byte_reader.hpp"
#include "kv/commands/operation.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kPruneKey = "\xffpaxledger/state/prune";

// All zero before the first Prune.
struct PruneMark {
  Height first;     // the blocks below it go
  Height asked_at;  // the block of the last Prune

  [[nodiscard]] static PruneMark parse(std::string_view value) {
    ByteReader in(value);
    return {in.id<Height>(), in.id<Height>()};
  }
  [[nodiscard]] static PruneMark of(const Tree& tree) {
    return parse(tree.find(kPruneKey).value_or(Entry()).value);
  }
};

// It also drops the values of all kept results, for they may be old values of keys.
struct Prune {
  Height first;  // the first block to keep; at most that of this command counts

  static constexpr Traits kTraits{CommandKind::prune, "prune", Sender::administrator};
  [[nodiscard]] static Need need() { return {Version(3), "pruning by a command"}; }

  static Prune from(const Layout& layout) { return {Height(layout.argument)}; }
  [[nodiscard]] Layout layout() const { return {.argument = first.value()}; }
  [[nodiscard]] std::string text(const TextContext& /*context*/) const {
    return first == Height(UINT64_MAX) ? "prune all earlier blocks"
                                       : "prune the blocks below " + std::to_string(first.value());
  }
  [[nodiscard]] Fields fields() const { return {{"first", first.value()}}; }
  static void accesses(auto& /*visit*/) {}

  CommandResult run(WriteTransaction& transaction) const {
    const Height here = transaction.height();
    std::string mark;
    append_le(mark, std::clamp(first, PruneMark::of(transaction.tree()).first, here).value());
    append_le(mark, here.value());
    transaction.put_state(kPruneKey, mark);
    return {ErrorCode::ok, transaction.revision(), {}};
  }
};

}  // namespace paxledger::kv
