// Prints a result with any number of rows in constant memory, as a table or as one JSON object.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "cmdline/terminal/format.hpp"
#include "cmdline/terminal/json.hpp"
#include "cmdline/terminal/report.hpp"

namespace paxledger::terminal {

// Holds about a mebibyte back. So a short table has the widths of all its rows, and an early error
// is all that is printed. The methods for the form that --output does not name do nothing.
class Listing {
 public:
  // Where lines are allowed, `-o jsonl` prints each item as a line, and errors on standard error.
  // Elsewhere it is `-o json`.
  enum class Lines : std::uint8_t { never, allowed };
  explicit Listing(const CommonOptions& options, Lines lines = Lines::never)
      : options_(&options), has_lines_(lines == Lines::allowed && options.output == "jsonl") {}

  // Begins an object with these members, and in it the list `name`. Inside a list, that object is
  // the next item.
  void open(const Json& members, std::string_view name);
  void add_item(const Json& item);
  // Ends the innermost list, and its object after these members.
  void close(const Json& members = Json::object());

  void add_row(std::vector<std::string> row);
  // Ends the table, if there is one.
  void add_text(std::string_view text);

  // Call it between rows. Errors: io (nobody reads the output any more, or its disk is full).
  [[nodiscard]] Result<void> flush_if_large();
  // Prints the rest.
  ExitCode finish();
  // Reports the error. If a part of the JSON is out, the error becomes members of that object.
  ExitCode fail(const Error& error);
  // The same, but all rows so far are printed first.
  ExitCode end_with(const Error& error);

 private:
  void render_rows();
  void write();

  const CommonOptions* options_;
  bool has_lines_;
  std::string held_;
  Rows rows_;
  std::size_t row_bytes_ = 0;
  std::vector<std::size_t> widths_;
  std::size_t open_lists_ = 0;
  bool needs_comma_ = false;
  bool has_written_ = false;
};

}  // namespace paxledger::terminal
