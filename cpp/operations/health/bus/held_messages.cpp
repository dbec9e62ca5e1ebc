#include "operations/health/bus/held_messages.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "base/try.hpp"
#include "operations/health/bus/bus_words.hpp"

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

// A front of 0.6.0 never leaves a last report, and the rolling upgrade must not fail for that
// alone. While programs send, a front always holds something, but nothing for long.
bool is_sound_front_of_last_release(const FrontReport& front) {
  return front.version == "0.6.0" && front.state == FrontReport::State::running &&
         (front.held().messages == 0 ||
          (front.cluster_problem.empty() && front.held().oldest_s < 1));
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
    : log_(configuration.data_dir / "zeromq.log"),
      last_reports_(configuration.data_dir),
      before_(ask_front(configuration.zeromq_socket())) {}

Losses LossCount::read(const std::vector<pid_t>& ended) {
  const std::vector<zeromq::Report> reports = last_reports_.read();
  Losses losses;
  bool has_replaced_last_release = false;
  for (const pid_t pid : ended) {
    const auto report = std::ranges::find(reports, pid, &zeromq::Report::pid);
    if (report != reports.end()) {
      losses.messages += report->held().messages;
    } else if (before_.pid == pid && is_sound_front_of_last_release(before_)) {
      has_replaced_last_release = true;
    } else {
      losses.is_uncounted = true;
      if (before_.pid == pid) losses.messages += before_.held().messages;
    }
  }
  if (losses.is_uncounted) {
    const std::string held = fmt::format(", and held {} before", messages_text(losses.messages));
    losses.warning = fmt::format(
        "the ZeroMQ front may have LOST messages: it has ended without a last report{}. See {}",
        losses.messages > 0 ? held : "", log_.string());
  } else if (losses.messages > 0) {
    losses.warning = fmt::format("the ZeroMQ front has LOST {} that the cluster had not confirmed",
                                 messages_text(losses.messages));
  } else if (has_replaced_last_release) {
    losses.warning = fmt::format(
        "a ZeroMQ front of 0.6.0 leaves no last report, so only {} says whether it has stored "
        "its last messages",
        log_.string());
  }
  return losses;
}

}  // namespace paxledger::health
