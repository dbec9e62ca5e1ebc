// Ways to wait that notice Ctrl-C, so that a command can clean up before it ends.
#pragma once

#include <future>
#include <memory>

#include "client/coordination/hold.hpp"
#include "client/coordination/watch.hpp"
#include "cmdline/terminal/end_signals.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

// Returns whether the future is ready; if not, a signal has come.
template <class Value>
bool await_unless_signalled(const std::future<Value>& future, EndSignals& signals) {
  while (signals.arrived() == 0) {
    if (future.wait_for(std::chrono::milliseconds(20)) == std::future_status::ready) return true;
  }
  return false;
}

// Returns the code with which a shell reports a command that this signal has ended.
[[nodiscard]] inline ExitCode exit_code_for_signal(int signal) {
  return static_cast<ExitCode>(128 + signal);  // NOLINT: no name of the enumeration
}

// After Ctrl-C, a shell ends its script only if the step died of SIGINT; no exit code does that.
void die_of_interrupt();

// Returns the exit code of a command that runs until a signal comes, or until its `limit`. SIGINT
// and SIGTERM are the regular end only without a limit. With one, Ctrl-C ends the process here.
[[nodiscard]] ExitCode exit_code_after(EndSignals& signals, std::optional<std::size_t> limit = {});

// Calls `start`, which acquires the hold, and waits for it. After a signal it releases the hold,
// and the code is shutting_down.
[[nodiscard]] client::Outcome await_hold(
    client::Hold& hold, EndSignals& signals,
    const std::function<void(client::Client::Callback)>& start);
// Releases the hold, and waits at most a second for that.
void release_hold(client::Hold& hold);

// Prints changes until `limit` of them, or a signal. Errors: those of the watch; io, if nobody
// reads the output any more.
struct Following {
  client::WatchQuery query;
  std::function<void(const client::Change&)> print;
  std::optional<std::size_t> limit;
  client::CallOptions call;
  bool whole = false;  // as Watch::take()
};
[[nodiscard]] Result<ExitCode> follow_watch(client::Client& client, const Following& following,
                                            EndSignals& signals);
// Flushes standard output. Errors: io, also if its reader has gone.
[[nodiscard]] Result<void> flush_output();

}  // namespace paxledger::cli
