// An operation (kv/commands/operation.hpp) that adds to the number in a key.
#pragma once

#include <charconv>

#include "kv/commands/operation.hpp"

namespace paxledger::kv {

// The number is a signed one of 64 bits, as decimal text. A missing key counts as 0. The key keeps
// its lease. The value of the result is the new one of the key.
struct Increment {
  std::string_view key;
  std::int64_t amount = 1;

  static constexpr std::string_view kLongest = "-9223372036854775808";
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
        .kind = KeyAccess::Kind::put, .key = key, .value = kLongest, .is_computed = true});
  }

  CommandResult run(WriteTransaction& transaction) const {
    const Entry before = transaction.find(key).value_or(Entry{key, "0"});
    const std::string_view digits = before.value.substr(0, kLongest.size());
    std::int64_t number = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), number);
    if (std::to_string(number) != before.value) {
      return CommandResult::of({.reason = Reason::not_a_number, .key = key});
    }
    if (__builtin_add_overflow(number, amount, &number)) {
      return CommandResult::of({.reason = Reason::number_out_of_range, .key = key});
    }
    const SharedBytes sum(std::to_string(number));
    return {ErrorCode::ok, transaction.put(key, sum.view(), before.lease), sum};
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
