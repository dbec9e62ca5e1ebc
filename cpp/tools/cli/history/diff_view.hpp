// Prints how the value of a key changed.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "tools/cli/terminal.hpp"
#include "undo/value_diff/value_diff.hpp"

namespace paxledger::cli {

// An absent value is a key that does not exist.
struct ValueChange {
  std::string_view key;
  std::optional<std::string_view> before;
  std::optional<std::string_view> after;
  bool is_before_pruned = false;  // then `before` is absent too
};

// Each line has its mark (' ', '-', '+', or '@' for a remark), a space, its text and a newline. So
// no value can pass for a heading.
[[nodiscard]] std::string diff_text(const ValueChange& change, const value_diff::Options& options);

// Returns the same lines as {"diff": […]}, with "previous_pruned": true where that applies.
[[nodiscard]] Json diff_json(const ValueChange& change, const value_diff::Options& options);

}  // namespace paxledger::cli
