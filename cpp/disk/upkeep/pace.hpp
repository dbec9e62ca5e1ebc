// When the chores of a node may work (docs/decisions/0087).
//
// All nodes apply the same blocks, so the same chores are due on all at the same moment. But a
// commit needs only a majority. So the wall clock is cut into short turns, each of which belongs to
// a minority. Within a node, all chores count their steps against one SharedPace.
//
// Waiting must not let the disk, the memory or the next start grow without limit. So each piece of
// work has a Pacer, which stops waiting when the work falls behind a schedule.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>

#include "disk/upkeep/host.hpp"
#include "disk/upkeep/inputs.hpp"

namespace paxledger::upkeep {

// Guarantees:
//  1. Nothing waits while no writes come, or while the upkeep is urgent.
//  2. If the clocks agree, those voters of a large store that have no turn are a majority. With
//     fewer than three voters there are no turns.
//  3. No delay depends on another node, or is longer than one round of turns.
// Thread-safe.
class SharedPace {
 public:
  static constexpr Duration kTurn = std::chrono::milliseconds(200);
  // The chores of a smaller store end too soon to be worth a wait for a turn.
  static constexpr std::uint64_t kTurnDataBytesMin = std::uint64_t{64} << 20;

  void follow(const Situation& situation, bool is_urgent);
  // `appended_bytes` counts all blocks since the start.
  void note_write(Instant now, std::uint64_t appended_bytes);
  // Counts a step that has just ended.
  void note_step(Instant now, Duration took, std::uint64_t bytes);

  [[nodiscard]] std::uint64_t appended_bytes() const;
  [[nodiscard]] bool applies(Instant now) const;
  [[nodiscard]] Duration time_to_turn(Instant now) const;
  // Includes the rest that earlier steps have caused, and then the wait for a turn.
  [[nodiscard]] Duration time_to_step(Instant now) const;

 private:
  // The caller of both functions holds the lock.
  [[nodiscard]] bool holds_back(Instant now) const;
  [[nodiscard]] Instant first_in_turn(Instant from) const;

  mutable std::mutex mutex_;
  std::uint64_t appended_bytes_ = 0;
  std::optional<Instant> written_at_;
  bool is_urgent_ = false;
  int turns_ = 1;       // turns per round
  Instant turn_began_;  // Some turn of this node began then.
  Instant rests_until_;
};

// Paces one piece of work, which begins now. Its schedule is 12 MB/s, or four times the rate of new
// blocks if that is more. Only the jobs of its lane may call step() and yield().
class Pacer {
 public:
  Pacer(Host& host, SharedPace& pace, Lane lane);

  // Counts a step over `bytes` bytes, and waits until the next may begin. Errors: shutting_down.
  Result<void> step(std::uint64_t bytes);
  // Does the same for work whose only measure is the time that it takes.
  Result<void> timed_step();
  // Call it within a step. Linux lets a running thread keep its processor for milliseconds,
  // whatever its priority.
  void yield();
  [[nodiscard]] Duration waited() const { return waited_; }

 private:
  [[nodiscard]] std::uint64_t lag_bytes() const;
  [[nodiscard]] bool may_wait(std::uint64_t lag_bytes_max) const;

  Host& host_;
  SharedPace& pace_;
  Lane lane_;
  Instant began_;
  Instant step_began_;
  std::uint64_t appended_before_;
  std::uint64_t done_bytes_ = 0;
  Duration waited_{0};
  bool is_late_ = false;
};

}  // namespace paxledger::upkeep
