// An operation (core/kv/commands/operation.hpp) that adds to the number in a key.
#pragma once

#include "core/kv/commands/operation.hpp"
#include "core/kv/transactions/numbers.hpp"

namespace paxledger::kv {

// The number is a signed one of 64 bits, as decimal text. A missing key counts as 0. The key keeps
// its lease. The value of the result is the new one of the key.
struct Increment {
  std::string_view key;
  std::int64_t amount = 1;

  static constexpr Traits kTraits{CommandKind::increment, "increment"};
  [[nodiscard]] static Need need() { return {Version(3), "an increment"}; }

  static Increment from(const Layout& layout) {
    return {layout.key, static_cast<std::int64_t>(layout.argument)};
  }
  [[nodiscard]] Layout layout() const {
    return {.argument = static_cast<std::uint64_t>(amount), .key = key};
  }
  [[nodiscard]] std::string text(const TextContext& context) const {
    return "increment " + context.show(key) + " by " + std::to_string(amount);
  }
  [[nodiscard]] Fields fields() const { return {{"key", key}, {"amount", amount}}; }
  void accesses(auto& visit) const {
    visit(KeyAccess{
        .kind = KeyAccess::Kind::put, .key = key, .value = kLongestNumber, .is_computed = true});
  }

  CommandResult run(WriteTransaction& transaction) const {
    const Entry before = transaction.find(key).value_or(Entry{key, "0"});
    const Sum sum = Sum::of(before.value, amount);
    if (sum.refusal != Reason::none) return CommandResult::of({.reason = sum.refusal, .key = key});
    return {ErrorCode::ok, transaction.put(key, sum.value, before.lease), SharedBytes(sum.value)};
  }

  // The block has only the amount, so the outcome keeps the rest for the history.
  [[nodiscard]] static std::string note(const CommandResult& result,
                                        std::span<const Change> changes) {
    return Outcome::note_of(result.value.view(), changes.front().after->entry().lease);
  }
  void writes(const Outcome& outcome, const AccessVisitor& visit) const {
    visit({.kind = KeyAccess::Kind::put,
           .key = key,
           .value = outcome.value,
           .lease = outcome.kept_lease});
  }
};

}  // namespace paxledger::kv
