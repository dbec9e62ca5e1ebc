// What a leader may propose: only what every node has the memory and the time to apply
// (docs/decisions/0030).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "base/state_hasher.hpp"
#include "core/engine/writes/queue_census.hpp"
#include "core/engine/writes/requests.hpp"
#include "core/kv/state_machine.hpp"

namespace paxledger::engine {

// Invariants:
//  1. A command that grows the data is proposed only if it fits beside all that are in flight.
//     One that helps to free space may exceed the limit by a sixteenth.
//     Other commands, and those for system keys, are never refused.
//     core/engine/writes/queue_room.hpp has the exceptions for topics.
//  2. The commands in flight pass about kStepsMax deep nodes and entries, and one command more.
//     This holds at every node, whichever shortcuts its tree has.
//  3. After a refusal, other copies of the command are refused until the refused one would have
//     expired, even if there is room again: its client was told that it had no effect.
//  4. At the reserve of a disk, no command that needs_disk_room() is proposed.
class Admission {
 public:
  static constexpr std::uint64_t kStepsMax = 50'000;  // some milliseconds
  static constexpr std::size_t kRefusalsMax = 16'384;

  // The leader's view when it cuts a batch.
  struct Situation {
    const kv::StateMachine* store = nullptr;
    Slot applied;
    Slot slot;  // of the batch
    // The slots up to here may hold commands that are not among the requests: those of earlier
    // leaders, and expired ones. One could be a copy of a queued command, or grow the data.
    Slot unknown_through;
    std::uint64_t data_bytes_max = 0;  // 0: no limit
    Instant now;
    std::uint64_t data_bytes = 0;  // as applied
    bool is_at_disk_reserve = false;
  };

  // Takes the next batch from the queue of `requests`. It is empty if the first command must wait
  // until more is applied.
  [[nodiscard]] Requests::Cut cut_batch(Requests& requests, const Limits& limits,
                                        const Situation& situation);

  // Call it for each heartbeat of a node with a data limit. It has proposed nothing from the slot
  // `unused` on, or does not lead.
  void count_queues(const kv::StateMachine& store, Slot applied, Slot unused);
  [[nodiscard]] std::uint64_t queue_reserve() const { return census_.load().reserve; }

  void hash_into(StateHasher& hasher) const;

 private:
  struct Cutting;

  [[nodiscard]] Requests::Verdict judge(const Requests::Request& request, Cutting& cutting);
  // `growth` counts every key as new. `own` is the part of it that kv::cost_of() gives.
  [[nodiscard]] Requests::Verdict judge_growth(const Requests::Request& request, Cutting& cutting,
                                               std::uint64_t own, std::uint64_t growth);
  [[nodiscard]] Requests::Verdict judge_with_reserve(const Requests::Request& request,
                                                     Cutting& cutting, std::uint64_t own,
                                                     std::uint64_t growth);
  // Here `growth` leaves out the entries that the command replaces.
  [[nodiscard]] Requests::Verdict judge_above_limit(const Requests::Request& request,
                                                    const Cutting& cutting, std::uint64_t growth);
  [[nodiscard]] bool was_refused(const Requests::Request& request, Instant now) const;
  // Improves the estimate before a refusal, at most once for each applied slot.
  void recount(const Situation& situation);
  Requests::Verdict refuse(const Requests::Request& request);

  std::vector<std::pair<Slot, kv::Cost>> in_flight_;  // by rising slots
  std::map<CommandKey, Instant> refused_until_;
  std::deque<CommandKey> refusals_;  // the same commands, the oldest first
  QueueCensus census_;
  Slot recounted_at_;
};

}  // namespace paxledger::engine
