#include "disk/upkeep/pace.hpp"

#include <algorithm>

#include "base/try.hpp"

namespace paxledger::upkeep {
namespace {

constexpr Duration kIdleAfter = std::chrono::seconds(1);
constexpr std::uint64_t kPacedBytesPerMicrosecond = 64;

// Work that lags so far behind its schedule waits neither for the pace nor for a turn.
constexpr std::uint64_t kBehindBytes = std::uint64_t{24} << 20;
// With this lag it does not make way for any thread.
constexpr std::uint64_t kLateBytes = std::uint64_t{48} << 20;

std::uint64_t whole_microseconds(Duration time) {
  return static_cast<std::uint64_t>(std::max(time, Duration(0)) / std::chrono::microseconds(1));
}

Duration time_of_microseconds(std::uint64_t count) {
  return std::chrono::microseconds(static_cast<std::int64_t>(count));
}

// As many voters share a turn as a majority can do without.
int turns_in_round(const Situation& situation) {
  if (!situation.rank || situation.voters <= situation.quorum) return 1;
  if (situation.data_bytes < SharedPace::kTurnDataBytesMin) return 1;
  const std::size_t spare = situation.voters - situation.quorum;
  return static_cast<int>((situation.voters + spare - 1) / spare);
}

}  // namespace

// --- the pace of a node --------------------------------------------------------------------------

void SharedPace::follow(const Situation& situation, bool is_urgent) {
  const std::lock_guard lock(mutex_);
  is_urgent_ = is_urgent;
  turns_ = turns_in_round(situation);
  const Duration into_round =
      time_of_microseconds(situation.wall.microseconds() % whole_microseconds(turns_ * kTurn));
  const int own_turn = static_cast<int>(situation.rank.value_or(0)) % turns_;
  turn_began_ = situation.taken_at + (own_turn * kTurn - into_round);
}

void SharedPace::note_write(Instant now, std::uint64_t appended_bytes) {
  const std::lock_guard lock(mutex_);
  written_at_ = now;
  appended_bytes_ = appended_bytes;
}

void SharedPace::note_step(Instant now, Duration took, std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  if (!holds_back(now)) return;
  // A write returns before the disk has done it, so the bytes count too.
  Duration cost = std::max(took, time_of_microseconds(bytes / kPacedBytesPerMicrosecond));
  // Without turns, the chores get the same third of the time by resting after each step.
  if (turns_ == 1) cost *= 3;
  const Instant paid_at = std::max(rests_until_ + cost, now + (cost - took));
  rests_until_ = std::min(paid_at, now + kTurn);
}

std::uint64_t SharedPace::appended_bytes() const {
  const std::lock_guard lock(mutex_);
  return appended_bytes_;
}

bool SharedPace::applies(Instant now) const {
  const std::lock_guard lock(mutex_);
  return holds_back(now);
}

Duration SharedPace::time_to_turn(Instant now) const {
  const std::lock_guard lock(mutex_);
  return holds_back(now) ? first_in_turn(now) - now : Duration(0);
}

Duration SharedPace::time_to_step(Instant now) const {
  const std::lock_guard lock(mutex_);
  return holds_back(now) ? first_in_turn(std::max(now, rests_until_)) - now : Duration(0);
}

bool SharedPace::holds_back(Instant now) const {
  return !is_urgent_ && written_at_ && now - *written_at_ < kIdleAfter;
}

Instant SharedPace::first_in_turn(Instant from) const {
  const Duration round = turns_ * kTurn;
  const Duration since_turn = ((from - turn_began_) % round + round) % round;
  return since_turn < kTurn ? from : from + (round - since_turn);
}

// --- one piece of work ---------------------------------------------------------------------------

Pacer::Pacer(Host& host, SharedPace& pace, Lane lane)
    : host_(host),
      pace_(pace),
      lane_(lane),
      began_(host.now()),
      step_began_(began_),
      appended_before_(pace.appended_bytes()) {}

// Sleeps in slices, because the reason to wait may end.
Result<void> Pacer::step(std::uint64_t bytes) {
  constexpr Duration kSlice = std::chrono::milliseconds(20);
  const Instant ended = host_.now();
  done_bytes_ += bytes;
  pace_.note_step(ended, ended - step_began_, bytes);

  // Together with a signer that hurries, the chores would delay requests the most.
  while (host_.is_signer_busy() && may_wait(kLateBytes)) {
    RETURN_IF_ERROR(host_.pause(lane_, kSlice));
  }
  Duration left = pace_.time_to_step(host_.now());
  for (; left > Duration(0) && may_wait(kBehindBytes); left -= kSlice) {
    RETURN_IF_ERROR(host_.pause(lane_, std::min(left, kSlice)));
  }

  is_late_ = lag_bytes() >= kLateBytes;
  step_began_ = host_.now();
  waited_ += step_began_ - ended;
  return host_.pause(lane_, Duration(0));
}

Result<void> Pacer::timed_step() {
  return step(kPacedBytesPerMicrosecond * whole_microseconds(host_.now() - step_began_));
}

void Pacer::yield() {
  if (!is_late_) host_.yield();
}

std::uint64_t Pacer::lag_bytes() const {
  constexpr std::uint64_t kDueBytesPerAppendedByte = 4;
  constexpr std::uint64_t kDueBytesPerMicrosecond = 12;
  const std::uint64_t due =
      std::max(kDueBytesPerAppendedByte * (pace_.appended_bytes() - appended_before_),
               kDueBytesPerMicrosecond * whole_microseconds(host_.now() - began_));
  return due - std::min(due, done_bytes_);
}

bool Pacer::may_wait(std::uint64_t lag_bytes_max) const {
  return pace_.applies(host_.now()) && lag_bytes() < lag_bytes_max;
}

}  // namespace paxledger::upkeep
