// Values, and changes of values, as lines for people (docs/reference/readable-values.md).
//
// 1. Keys and values are any bytes. All results are UTF-8 and safe to print: they have no control
//    characters, except tabs in lines and the newlines of text_of().
// 2. Without `show_secrets`, no result has the data of a Kubernetes Secret, or a hash of it.
// 3. The diff of two different values always says that they differ.
// 4. Time and memory are bounded, however a value is nested.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "undo/value_diff/document.hpp"

namespace paxledger::value_diff {

struct Options {
  bool show_secrets = false;
};

struct Line {
  // The text of a gap is no part of a value. It says what is left out, or why no line differs.
  enum class Mark : char { same = ' ', removed = '-', added = '+', gap = '@' };

  Mark mark = Mark::same;
  std::string text;

  bool operator==(const Line&) const = default;
};

// Each line ends with a newline.
[[nodiscard]] std::string text_of(std::string_view key, std::string_view value,
                                  const Options& options = {});

// Whether text_of() hides a part of the value.
[[nodiscard]] bool hides_secrets(std::string_view key, std::string_view value,
                                 const Options& options = {});

// One line for a table, such as "Deployment default/web". terminal::shorten() cuts it after `width`
// columns, and then adds the size.
[[nodiscard]] std::string summary_of(std::string_view key, std::string_view value,
                                     std::size_t width, const Options& options = {});

// The changed lines, with three others around them. An absent value is a key that does not exist.
[[nodiscard]] std::vector<Line> diff_lines(std::string_view key,
                                           std::optional<std::string_view> before,
                                           std::optional<std::string_view> after,
                                           const Options& options = {});

// The same for two documents, as YAML. It hides nothing by itself.
[[nodiscard]] std::vector<Line> diff_yaml(const Node& before, const Node& after);

}  // namespace paxledger::value_diff
