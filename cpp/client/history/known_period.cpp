#include "client/history/known_period.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <optional>

#include "base/os/wall_clock.hpp"

namespace paxledger::client {
namespace {

std::string mirror_state_text(Revision revision, Timestamp time, const char* link = " of ") {
  const std::string text = to_utc_text(time);
  return "revision " + std::to_string(revision.value()) + link + text.substr(0, text.find('.')) +
         "Z";
}

// Precondition: the moment is not within the gap, unless that is open.
bool is_before_gap(const kv::Moment& moment, const kv::Gap& gap) {
  return (moment.revision && *moment.revision <= gap.after) ||
         (moment.time && *moment.time <= gap.began);
}

std::string crossed_gaps_text(const std::vector<kv::Gap>& crossed) {
  const kv::Gap& last = crossed.back();
  const std::string count =
      crossed.size() == 1 ? "a gap" : std::to_string(crossed.size()) + " gaps";
  const std::string end = last.is_open() ? "now" : std::to_string(last.until.value());
  return "the period crosses " + count + " of the mirror, between revision " +
         std::to_string(crossed.front().after.value()) + " and " + end +
         "; only the states before and after a gap are known";
}

std::optional<kv::Gap> find_later_gap(const kv::Gaps& gaps, const kv::Moment& moment) {
  const auto gap = moment.is_present() ? std::nullopt : gaps.find(moment);
  return gap && !gap->is_first_copy() ? gap : std::nullopt;
}

// `before` and `after` say what the option does with the revision at that end of the gap.
Error moment_within_gap(const kv::Gap& gap, const std::string& option, const char* before,
                        const char* after) {
  const auto choice = [&option](Revision revision, const char* effect) {
    return option + " " + std::to_string(revision.value()) + " to " + effect;
  };
  std::string text = option + " is within a gap of the mirror, where no state is known; " +
                     "nothing was written. Use " + choice(gap.after, before);
  if (!gap.is_open()) text += ", or " + choice(gap.until, after);
  return {ErrorCode::pruned, text, Reason::gap};
}

}  // namespace

KnownPeriod known_period(const kv::Gaps& gaps, const kv::Moment& since, const kv::Moment& until) {
  KnownPeriod period{since, until, {}};
  const auto first = since.is_present() ? std::nullopt : gaps.find(since);
  if (first && !first->is_first_copy()) {
    period.since = {first->after, {}};
    period.warnings.push_back("the start is within a gap, so this uses the last state before it: " +
                              mirror_state_text(first->after, first->began));
  } else if (first && !first->is_open()) {
    period.since = {first->until, {}};
    period.warnings.push_back("the mirror began later, so this uses its first state: " +
                              mirror_state_text(first->until, first->ended, ", copied at "));
  }

  const auto last = gaps.find(until);
  if (last && !last->is_first_copy() && !last->is_open()) {
    period.until = {last->until, {}};
    period.warnings.push_back("the end is within a gap, so this uses the first state after it: " +
                              mirror_state_text(last->until, last->ended));
  }

  std::vector<kv::Gap> crossed;
  std::ranges::copy_if(gaps.all, std::back_inserter(crossed), [&period](const kv::Gap& gap) {
    return !gap.is_first_copy() && is_before_gap(period.since, gap) &&
           !is_before_gap(period.until, gap);
  });
  if (!crossed.empty()) period.warnings.push_back(crossed_gaps_text(crossed));
  return period;
}

Result<void> check_undo_period(const kv::Gaps& gaps, const kv::Moment& since,
                               const kv::Moment& until) {
  if (const auto gap = find_later_gap(gaps, since)) {
    return moment_within_gap(*gap, "--since", "take back all changes of the gap", "keep them");
  }
  if (const auto gap = find_later_gap(gaps, until)) {
    return moment_within_gap(*gap, "--until", "keep all changes of the gap", "take them back");
  }
  return {};
}

std::vector<std::string> lag_warnings(const kv::MirrorState& mirror) {
  constexpr Duration kUsualLagMax = std::chrono::seconds(5);
  if (!mirror.mark) return {};
  if (mirror.differs()) return {"the mirror differs from etcd; see `paxledger status`"};
  const Duration lag = mirror.progress.lag(os::wall_now());
  if (lag <= kUsualLagMax && mirror.progress.problem.empty()) return {};
  return {"the mirror is " + std::to_string(std::chrono::ceil<std::chrono::seconds>(lag).count()) +
          " s behind etcd, and may lack the newest changes; see `paxledger status`"};
}

}  // namespace paxledger::client
