// An operation (core/kv/commands/operation.hpp) that tells every node to give up its old blocks.
// The state only keeps a mark; disk/upkeep/chores/pruner.cpp does the work.
//
// In the tree:  kPruneKey  →  first:u64 asked_at:u64 [ time:u64 ]
#pragma once

#include <algorithm>

#include "base/byte_reader.hpp"
#include "base/time.hpp"
#include "core/kv/commands/operation.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kPruneKey = "\xffpaxledger/state/prune";

// All zero before the first Prune.
struct PruneMark {
  Height first;     // the blocks below it go
  Height asked_at;  // the block of the last Prune
  Timestamp time;   // No block below `first` is younger. It is 0 if that is unknown.

  [[nodiscard]] static PruneMark parse(std::string_view value) {
    ByteReader in(value);
    return {in.id<Height>(), in.id<Height>(), Timestamp(in.number<std::uint64_t>())};
  }
  [[nodiscard]] static PruneMark of(const Tree& tree) {
    return parse(tree.find(kPruneKey).value_or(Entry()).value);
  }
};

// The mark never passes the pin, so a pruning takes no kept message.
// Pruning also drops the values of all kept results, for they may be old values of keys.
struct Prune {
  Height first;             // the first block to keep; at most that of this command counts
  std::string_view time{};  // PruneMark::time as a u64, or empty

  static constexpr Traits kTraits{CommandKind::prune, "prune", Sender::administrator};
  [[nodiscard]] Need need() const {
    if (!time.empty()) return {Version(4), "pruning with a time"};
    return {Version(3), "pruning by a command"};
  }

  static Prune from(const Layout& layout) { return {Height(layout.argument), layout.value}; }
  [[nodiscard]] Layout layout() const { return {.argument = first.value(), .value = time}; }
  [[nodiscard]] std::string_view validate() const {
    return time.empty() || time.size() == sizeof(std::uint64_t) ? "" : "unexpected value";
  }
  [[nodiscard]] std::uint64_t microseconds() const {
    return ByteReader(time).number<std::uint64_t>();
  }
  [[nodiscard]] std::string text(const TextContext& /*context*/) const {
    return first == Height(UINT64_MAX) ? "prune all earlier blocks"
                                       : "prune the blocks below " + std::to_string(first.value());
  }
  [[nodiscard]] Fields fields() const {
    if (time.empty()) return {{"first", first.value()}};
    return {{"first", first.value()}, {"time_us", microseconds()}};
  }
  static void accesses(auto& /*visit*/) {}

  CommandResult run(WriteTransaction& transaction) const {
    const Height here = transaction.height();
    const PruneMark old = PruneMark::of(transaction.tree());
    const Height pin = std::max(transaction.runs().pin().value_or(here), old.first);
    const Height kept = std::clamp(first, old.first, pin);
    // A time holds only for the block that it came with.
    std::uint64_t known = kept == old.first ? old.time.microseconds() : 0;
    if (kept == first && known == 0) known = microseconds();
    std::string mark;
    append_le(mark, kept.value());
    append_le(mark, here.value());
    if (known != 0) append_le(mark, known);
    transaction.put_state(kPruneKey, mark);
    return {ErrorCode::ok, transaction.revision(), {}};
  }
};

}  // namespace paxledger::kv
