// The bound for the memory that failed messages take.
//
// A waiting message takes no key, but one that has come back, waits for a retry or is dead does. So
// a group that has such messages gets no new ones while the keys of all groups of its topic take
// more than the limit. Its retries continue, and nothing is lost. The memory of the nodes decides
// the limit, and only through the log may it change what a take does.
//
// In the tree:  kFailureLimitKey  →  bytes:u64          absent or 0: no limit
#pragma once

#include "core/kv/topics/commands.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kFailureLimitKey = "\xffpaxledger/state/failure_limit";

[[nodiscard]] std::uint64_t failure_limit_of(const Tree& tree);
[[nodiscard]] bool has_too_many_failures(const Tree& tree, const GroupKeys& group);

struct LimitFailures {
  std::uint64_t bytes = 0;  // for each topic

  static constexpr Traits kTraits{CommandKind::limit_failures, "limit_failures", Sender::leader};
  [[nodiscard]] static Need need() { return need_of_runs(); }
  static LimitFailures from(const Layout& layout) { return {layout.argument}; }
  [[nodiscard]] Layout layout() const { return {.argument = bytes}; }
  [[nodiscard]] std::string text(const TextContext& context) const;
  [[nodiscard]] Fields fields() const { return {{"bytes", bytes}}; }
  CommandResult run(WriteTransaction& writes) const;
};

}  // namespace paxledger::kv
