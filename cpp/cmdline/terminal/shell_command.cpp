#include "cmdline/terminal/shell_command.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.hpp"

namespace paxledger::terminal {
namespace {

constexpr std::size_t kShellCommandBytesMax = 100'000;

bool is_printable_ascii(char byte) {
  return byte >= ' ' && byte <= '~';
}

}  // namespace

void ShellCommand::add(std::string_view word) {
  if (std::ranges::all_of(word, is_printable_ascii)) {
    text_ += " " + shell_word(word);
    return;
  }
  text_ += " $'";
  for (const char byte : word) {
    if (byte == '\0') has_zero_byte_ = true;
    if (is_printable_ascii(byte) && byte != '\'' && byte != '\\' && byte != '!') {
      text_ += byte;
    } else {
      text_ += fmt::format("\\{:03o}", static_cast<unsigned char>(byte));
    }
  }
  text_ += "'";
}

// A word that begins with "-" could be taken for an option, and zsh expands one with "=".
void ShellCommand::add(std::string_view option, std::string_view value) {
  if (option.starts_with("--") && (value.starts_with('-') || value.starts_with('='))) {
    add(fmt::format("{}={}", option, value));
    return;
  }
  add(option);
  add(value);
}

Result<std::string> ShellCommand::text() const {
  if (has_zero_byte_) {
    return Error{ErrorCode::bad_request, "no command can name these keys: they have a zero byte"};
  }
  if (text_.size() > kShellCommandBytesMax) {
    return Error{ErrorCode::bad_request, "the command is too long; choose a smaller plan"};
  }
  return text_;
}

}  // namespace paxledger::terminal
