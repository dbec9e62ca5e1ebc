#include "servers/zeromq/workers/trials.hpp"

#include <algorithm>

namespace paxledger::zeromq {
namespace {

constexpr std::uint32_t kEndsAloneMin = 5;
constexpr std::uint32_t kStrikesOfSuspectMax = 48;
constexpr Duration kTrialLengthMin = std::chrono::milliseconds(500);
// A trial holds a worker up, which is only worth it for long if workers get nothing done anyway.
constexpr Duration kTrialLengthMax = std::chrono::seconds(10);
constexpr Duration kStuckTrialLengthMax = std::chrono::minutes(1);
constexpr Duration kIdleStepMax = std::chrono::seconds(5);
constexpr Duration kStuckRememberedFor = std::chrono::hours(1);
// Suspects wait for a new connection, and longer with each strike.
constexpr Duration kWaitForEachStrike = std::chrono::seconds(1);
constexpr std::uint32_t kWaitingStrikesMax = 60;

std::uint32_t most_strikes_of(const JobList& jobs) {
  std::uint32_t most = 0;
  for (const JobSpan& span : jobs.spans()) most = std::max(most, span.strikes);
  return most;
}

std::uint64_t count_with_strikes(const JobList& jobs, std::uint32_t strikes) {
  std::uint64_t count = 0;
  for (const JobSpan& span : jobs.spans())
    count += span.strikes == strikes ? span.numbers.size() : 0;
  return count;
}

}  // namespace

// --- jobs that come back ------------------------------------------------------------------------

JobList Trials::admit(const JobList& jobs, Instant now) {
  JobList others;
  for (const JobSpan& span : jobs.spans()) {
    if (span.state == JobSpan::State::given_back) continue;
    (is_suspect(span) ? suspects_ : others).push_back(span);
    if (!is_suspect(span)) continue;
    const Duration wait = kWaitForEachStrike * std::min(span.strikes, kWaitingStrikesMax);
    release_at_ = std::max(release_at_, now + wait);
  }
  return others;
}

Trials::Orders Trials::note_end(const WorkerEnd& end, bool was_on_trial, Instant now) {
  if (end.is_stuck) stuck_at_ = now;
  if (!end.jobs.empty()) {
    const bool is_stuck = stuck_at_ && now - *stuck_at_ < kStuckRememberedFor;
    trial_length_ = std::clamp(end.trial_time, kTrialLengthMin,
                               is_stuck ? kStuckTrialLengthMax : kTrialLengthMax);
  }
  JobList struck;
  for (JobSpan span : end.jobs.spans()) {
    ++span.strikes;
    struck.push_back(span);
  }
  Orders orders{.released = admit(struck, now)};
  if (!was_on_trial) return orders;

  const Trial trial = *std::exchange(trial_, std::nullopt);
  if (trial.is_for_witness || (accused_ && trial.phase == Phase::idle)) {
    strikes_max_ = std::min(2 * strikes_max_, kStrikesOfSuspectMax);
    orders.released.append(acquit_suspects());
  } else if (end.jobs.size() == 1 && end.jobs.spans().front().numbers.first == only_leader()) {
    orders.released.append(accuse(end.jobs.spans().front().numbers.first));
  }
  return orders;
}

// That job explains the strikes of the other suspects, so they need not wait for its trials.
JobList Trials::accuse(Revision leader) {
  if (!accused_ || accused_->number != leader) accused_ = {leader, 0, trial_length_};
  ++accused_->ends;
  JobList accused = take_half_of_leaders();
  JobList others = std::exchange(suspects_, std::move(accused));
  others.set_strikes(0);
  return others;
}

// --- the suspects -------------------------------------------------------------------------------

std::optional<Revision> Trials::only_leader() const {
  const std::uint32_t most = most_strikes_of(suspects_);
  if (count_with_strikes(suspects_, most) != 1) return std::nullopt;
  return std::ranges::find(suspects_.spans(), most, &JobSpan::strikes)->numbers.first;
}

JobList Trials::take_half_of_leaders() {
  const std::uint32_t most = most_strikes_of(suspects_);
  const std::uint64_t count = (count_with_strikes(suspects_, most) + 1) / 2;
  JobList half;
  for (JobList all = take_suspects(); !all.empty();) {
    if (half.size() < count && all.spans().front().strikes == most) {
      half.push_back(all.pop_front(count - half.size()));
    } else {
      suspects_.push_back(all.pop_front());
    }
  }
  return half;
}

// Those with the most strikes come first, so that a worker that must end ends soon.
JobList Trials::release_suspects() {
  std::deque<JobSpan> spans = take_suspects().spans();
  std::ranges::stable_sort(spans, std::greater(), &JobSpan::strikes);
  JobList released;
  for (const JobSpan& span : spans) released.push_back(span);
  return released;
}

JobList Trials::acquit_suspects() {
  accused_.reset();
  JobList acquitted = take_suspects();
  acquitted.set_strikes(0);
  return acquitted;
}

// --- a trial ------------------------------------------------------------------------------------

void Trials::begin(Instant now) {
  if (accused_ && accused_->number != only_leader()) accused_.reset();
  if (!accused_) {
    trial_ = {.until = now, .length = trial_length_};
  } else if (const Duration length = accused_->trial_length; accused_->ends < kEndsAloneMin) {
    const Duration idle = length + accused_->ends * std::min(2 * length, kIdleStepMax);
    trial_ = {.until = now + idle, .length = length};
  } else {
    trial_ = {.is_for_witness = true, .until = now, .length = 2 * length};
  }
}

bool Trials::wants_witness() const {
  return trial_ && trial_->is_for_witness && trial_->phase == Phase::sending;
}

void Trials::note_sent(Instant now) {
  trial_->phase = Phase::watching;
  trial_->until = now + trial_->length;
}

Trials::Orders Trials::advance(Instant now, Duration longest_survival) {
  if (!trial_) return {.released = now >= release_at_ ? release_suspects() : JobList()};
  if (now < trial_->until) return {};
  if (trial_->phase == Phase::watching) return end_trial_by_survival();
  if (trial_->phase == Phase::sending) {
    // The other workers have all other jobs, so they are the witnesses.
    if (trial_->is_for_witness && longest_survival >= trial_->length)
      return end_trial_by_survival();
    // There is no witness, or the topic has dropped the suspects.
    trial_.reset();
    return {.released = acquit_suspects()};
  }

  trial_->phase = Phase::sending;
  trial_->until = now + std::max(trial_->length, 4 * kTrialLengthMin);
  return {.for_trial = trial_->is_for_witness ? JobList() : take_half_of_leaders()};
}

Trials::Orders Trials::end_trial_by_survival() {
  Orders orders{.has_survived = true};
  if (trial_->is_for_witness && accused_->number == only_leader()) {
    orders.dead = take_half_of_leaders();
    strikes_max_ = kStrikesOfSuspect;
  }
  trial_.reset();
  accused_.reset();
  orders.released = release_suspects();
  return orders;
}

}  // namespace paxledger::zeromq
