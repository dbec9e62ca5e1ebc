// Finds out whether the program behind standard output has read what was written.
#pragma once

#include "base/result.hpp"
#include "cmdline/terminal/end_signals.hpp"

namespace paxledger::cli {

// Returns whether standard output is a pipe or a socket, whose unread bytes end with their reader.
[[nodiscard]] bool can_output_lose_bytes();

// Flushes standard output, and waits until its reader has taken every byte. Returns false if a
// signal comes first. Errors: io, also if the reader ends before that.
[[nodiscard]] Result<bool> await_output_read(terminal::EndSignals& signals);

}  // namespace paxledger::cli
