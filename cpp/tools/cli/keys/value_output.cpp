#include "tools/cli/keys/value_output.hpp"

#include <unistd.h>

#include <iostream>

#include "cmdline/terminal/escape.hpp"

namespace paxledger::cli {
namespace {

bool prints_to_terminal() {
  static const bool kIsTerminal = ::isatty(STDOUT_FILENO) == 1;
  return kIsTerminal;
}

}  // namespace

void print_value(std::string_view value) {
  const bool is_text = terminal::escape_message(value) == value;
  if (!is_text && prints_to_terminal()) {
    std::cout << terminal::escape(value) << '\n';
    return;
  }
  std::cout << value;
  if (is_text && !value.ends_with('\n')) std::cout << '\n';
}

std::optional<std::string> field_text(std::string_view value, std::string_view separators) {
  if (prints_to_terminal()) return terminal::escape(value);
  if (value.find_first_of(separators) != std::string_view::npos) return std::nullopt;
  return std::string(value);
}

}  // namespace paxledger::cli
