#include "operations/health/bus/held_messages.hpp"

#include <chrono>
#include <optional>
#include <sstream>
#include <string>

#include "base/try.hpp"

namespace paxledger::health {
namespace {

// An election, and the front's next attempt after it, take less.
constexpr double kStandstillSecondsMax = 5;
// A cluster that takes only a trickle must not hold a command for ever.
constexpr double kStoringSecondsMax = 60;

std::uint64_t stored_by(const FrontReport& front) {
  std::uint64_t stored = 0;
  for (const FrontReport::Entry& entry : front.entries) stored += entry.stored;
  return stored;
}

}  // namespace

Result<FrontReport::Held> await_stored(const config::Configuration& configuration,
                                       const std::function<Result<void>()>& sleep) {
  const auto began = std::chrono::steady_clock::now();
  std::optional<std::uint64_t> stored;
  for (double progress_at_s = 0;;) {
    const double waited_s = seconds_of(std::chrono::steady_clock::now() - began);
    const FrontReport front = ask_front(configuration.zeromq_socket());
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
    const bool has_given_up =
        waited_s - progress_at_s > kStandstillSecondsMax || waited_s > kStoringSecondsMax;
    if (has_given_up || front.state == FrontReport::State::stopped) return held;
    RETURN_IF_ERROR(sleep());
  }
}

LossCount::LossCount(const config::Configuration& configuration)
    : log_(configuration.data_dir / "zeromq.log", std::ios::ate),
      held_before_(ask_front(configuration.zeromq_socket()).held().messages) {}

// Front::stop() (servers/zeromq/front.cpp) writes "stopped with 12 messages …" or "stopped with
// all".
std::uint64_t LossCount::read() {
  constexpr std::string_view kLastWords = ": stopped with ";
  std::optional<std::uint64_t> lost;
  for (std::string line; std::getline(log_, line);) {
    const std::size_t found = line.find(kLastWords);
    if (found == std::string::npos) continue;
    std::uint64_t count = 0;
    std::istringstream(line.substr(found + kLastWords.size())) >> count;
    lost = lost.value_or(0) + count;
  }
  return lost.value_or(held_before_);
}

}  // namespace paxledger::health
