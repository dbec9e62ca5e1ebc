// A command line for people to copy into a shell.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "base/result.hpp"

namespace paxledger::terminal {

// Invariant: the text is one line of printable ASCII, so it looks like what it does. Other bytes
// are written as $'\ooo', which bash, zsh and POSIX 2024 understand.
class ShellCommand {
 public:
  explicit ShellCommand(std::string start) : text_(std::move(start)) {}

  void add(std::string_view word);
  void add(std::string_view option, std::string_view value);
  // Errors: bad_request, if a shell could not pass it on.
  [[nodiscard]] Result<std::string> text() const;

 private:
  std::string text_;
  bool has_zero_byte_ = false;
};

}  // namespace paxledger::terminal
