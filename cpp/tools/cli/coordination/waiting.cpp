#include "tools/cli/coordination/waiting.hpp"

#include <poll.h>
#include <unistd.h>

#include <csignal>
#include <iostream>

#include "base/try.hpp"

namespace paxledger::cli {

void die_of_interrupt() {
  sigset_t interrupt;
  sigemptyset(&interrupt);
  sigaddset(&interrupt, SIGINT);
  ::pthread_sigmask(SIG_UNBLOCK, &interrupt, nullptr);
  std::raise(SIGINT);
}

ExitCode exit_code_after(EndSignals& signals, std::optional<std::size_t> limit) {
  const int signal = signals.arrived();
  if (signal == 0 || (!limit && (signal == SIGINT || signal == SIGTERM))) return ExitCode::ok;
  if (signal == SIGINT && signals.is_from_terminal()) die_of_interrupt();
  return exit_code_for_signal(signal);
}

client::Outcome await_hold(client::Hold& hold, EndSignals& signals,
                           const std::function<void(client::Client::Callback)>& start) {
  auto ended = client::as_future<client::Outcome>(start);
  if (await_unless_signalled(ended, signals)) return ended.get();
  release_hold(hold);
  return {.code = ErrorCode::shutting_down, .message = "interrupted"};
}

void release_hold(client::Hold& hold) {
  client::as_future<client::Outcome>([&](const auto& done) {
    hold.release(done);
  }).wait_for(std::chrono::seconds(1));
}

Result<void> flush_output() {
  // A reader that has gone shows without a write, too.
  pollfd output{STDOUT_FILENO, 0, 0};
  const bool is_gone = ::poll(&output, 1, 0) > 0 && (output.revents & POLLERR) != 0;
  if (std::cout.flush() && !is_gone) return {};
  return Error{ErrorCode::io, "cannot write to standard output"};
}

Result<ExitCode> follow_watch(client::Client& client, const Following& following,
                              EndSignals& signals) {
  const auto watch = std::make_shared<client::Watch>(client, following.query, following.call);
  auto started = client::as_future<client::Outcome>([&](const auto& done) { watch->start(done); });
  if (!await_unless_signalled(started, signals)) return exit_code_after(signals, following.limit);
  if (const client::Outcome outcome = started.get(); !outcome.ok()) return outcome.error();
  for (std::size_t left = following.limit.value_or(SIZE_MAX); left > 0 && signals.arrived() == 0;) {
    auto next = watch->wait(following.whole, std::chrono::milliseconds(50));
    for (; next && !next->empty(); next = watch->take(following.whole)) {
      following.print(next->front());
      if (--left % 1024 == 0) break;
    }
    RETURN_IF_ERROR(flush_output());
    if (!next) return next.error();
  }
  return exit_code_after(signals, following.limit);
}

}  // namespace paxledger::cli
