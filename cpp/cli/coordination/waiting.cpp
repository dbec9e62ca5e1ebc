#include "cli/coordination/waiting.hpp"

#include <poll.h>
#include <unistd.h>

#include <iostream>

namespace paxledger::cli {

client::Outcome run_recipe(client::Hold& hold, std::unique_ptr<recipes::Recipe> recipe,
                           std::optional<Duration> patience, EndSignals& signals) {
  auto ended = client::as_future<client::Outcome>(
      [&](auto done) { hold.run(std::move(recipe), patience, {}, done); });
  if (await_unless_signalled(ended, signals)) return ended.get();
  release_hold(hold);
  return {.code = ErrorCode::shutting_down, .message = "interrupted"};
}

void release_hold(client::Hold& hold) {
  client::as_future<client::Outcome>([&](auto done) {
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

Result<void> follow_watch(client::Client& client, client::WatchQuery query,
                          const client::CallOptions& call, EndSignals& signals,
                          const PageVisitor& visit) {
  const auto watch = std::make_shared<client::Watch>(client, std::move(query), call);
  auto started = client::as_future<client::Outcome>([&](auto done) { watch->start(done); });
  if (!await_unless_signalled(started, signals)) return {};
  if (const client::Outcome outcome = started.get(); !outcome.ok()) return outcome.error();
  for (bool goes_on = true; goes_on && signals.arrived() == 0;) {
    const auto page = watch->wait(std::chrono::milliseconds(50));
    if (!page) return page.error();
    if (*page) {
      const auto changes = kv::decode_changes((*page)->changes.view());
      if (!changes) return changes.error();
      goes_on = visit(*changes, **page);
    }
    if (auto flushed = flush_output(); !flushed) return flushed;
  }
  return {};
}

}  // namespace paxledger::cli
