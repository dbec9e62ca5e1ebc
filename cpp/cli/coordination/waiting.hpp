// Waits of commands that Ctrl-C must end in good order.
#pragma once

#include <future>
#include <memory>

#include "cli/terminal.hpp"
#include "client/coordination/hold.hpp"
#include "client/coordination/watch.hpp"
#include "terminal/end_signals.hpp"

namespace paxledger::cli {

// Returns whether the future is ready; if not, a signal has come.
template <class Value>
bool await_unless_signalled(const std::future<Value>& future, EndSignals& signals) {
  while (signals.arrived() == 0) {
    if (future.wait_for(std::chrono::milliseconds(20)) == std::future_status::ready) return true;
  }
  return false;
}

// As a shell reports a command that this signal has ended.
[[nodiscard]] inline ExitCode exit_code_for_signal(int signal) {
  return static_cast<ExitCode>(128 + signal);  // NOLINT: no name of the enumeration
}

// For a command whose regular end is SIGINT or SIGTERM.
[[nodiscard]] inline ExitCode exit_code_after(EndSignals& signals) {
  const int signal = signals.arrived();
  return signal == 0 || signal == SIGINT || signal == SIGTERM ? ExitCode::ok
                                                              : exit_code_for_signal(signal);
}

// Waits for what `start` gets into the hold. After a signal it leaves nothing behind, and the code
// is shutting_down.
[[nodiscard]] client::Outcome await_hold(
    client::Hold& hold, EndSignals& signals,
    const std::function<void(client::Client::Callback)>& start);
// Waits for at most a second.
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
// Errors: io.
[[nodiscard]] Result<void> flush_output();

}  // namespace paxledger::cli
