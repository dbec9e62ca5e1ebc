#include "operations/health/bus/held_messages.hpp"

#include <chrono>
#include <optional>

#include "base/try.hpp"

namespace paxledger::health {
namespace {

std::uint64_t stored_by(const FrontReport& front) {
  std::uint64_t stored = 0;
  for (const FrontReport::Entry& entry : front.entries) stored += entry.stored;
  return stored;
}

}  // namespace

Result<FrontReport::Held> await_stored(const std::filesystem::path& socket_file,
                                       const StoringLimits& limits,
                                       const std::function<Result<void>()>& sleep) {
  const auto began = std::chrono::steady_clock::now();
  std::optional<std::uint64_t> stored;
  for (double progress_at_s = 0;;) {
    const double waited_s = seconds_of(std::chrono::steady_clock::now() - began);
    const FrontReport front = ask_front(socket_file);
    const bool answers = front.state == FrontReport::State::running;
    const FrontReport::Held held = answers ? front.held() : FrontReport::Held();
    // An older report may lack the last messages.
    if (answers && front.age_s <= waited_s) {
      const bool has_progressed = stored && stored_by(front) > *stored;
      stored = stored_by(front);
      if (has_progressed) progress_at_s = waited_s;
      // While programs send, the front always holds something, but nothing for long.
      const bool keeps_up =
          has_progressed && front.cluster_problem.empty() && held.oldest_s < waited_s;
      if (held.messages == 0 || keeps_up) return FrontReport::Held();
    }
    const bool has_given_up = waited_s - progress_at_s > seconds_of(limits.standstill) ||
                              waited_s > seconds_of(limits.total);
    if (has_given_up || front.state == FrontReport::State::stopped) return held;
    RETURN_IF_ERROR(sleep());
  }
}

}  // namespace paxledger::health
