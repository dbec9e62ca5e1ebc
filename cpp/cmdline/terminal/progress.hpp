// Standard error: one line that says what a long command does, and messages above it.
//
// The line appears only on a terminal. It counts the seconds, also while the command waits. Any
// thread may call these functions.
#pragma once

#include <string>
#include <string_view>

namespace paxledger::terminal {

[[nodiscard]] bool is_progress_shown();

// Replaces the text of the line.
void show_progress(std::string text);

// Removes the line. print() and report() do that.
void end_progress();

// Prints a line that stays, also in a log. Escapes what a terminal would interpret.
void say(std::string_view message);

}  // namespace paxledger::terminal
