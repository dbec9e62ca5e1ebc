// What a leader may propose: only what every node has the memory, the disk space and the time to
// apply (docs/decisions/0030).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/state_hasher.hpp"
#include "core/engine/writes/requests.hpp"
#include "core/engine/writes/topic_room.hpp"
#include "core/kv/state_machine.hpp"

namespace paxledger::engine {

// Invariants:
//  1. A command that grows the data is proposed only if it fits beside all that are in flight.
//     One that helps to free space may exceed the limit by a sixteenth.
//     Other commands, and those for system keys, are never refused.
//     core/engine/writes/draining.hpp has the exceptions for topics.
//  2. The commands in flight pass about kStepsMax deep nodes and entries, and one command more.
//     This holds at every node, whichever shortcuts its tree has.
//  3. After a refusal, other copies of the command are refused until the refused one would have
//     expired, even if there is room again: its client was told that it had no effect.
//  4. At the reserve of a disk, no command that needs_disk_room() is proposed.
//  5. A publish is proposed only if its topics have room (topic_room.hpp). Otherwise it is
//  postponed
//     until the finished messages are gone (finished_sweep.hpp), and only then refused. Later
//     publishes to these topics stay behind it, unless they acknowledge. All other commands pass.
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
    std::uint64_t message_bytes_max = 0;  // 0: no limit
    std::uint64_t swept_below = 0;        // as FinishedSweep gives it
  };
  struct Cut : Requests::Cut {
    std::vector<Shortage> shortages;  // one for each refused request
  };

  // Takes the next batch from the queue of `requests`. It is empty if the first command must wait
  // until more is applied.
  [[nodiscard]] Cut cut_batch(Requests& requests, const Limits& limits, const Situation& situation);

  void hash_into(StateHasher& hasher) const;

 private:
  using Request = Requests::Request;
  using Verdict = Requests::Verdict;
  struct Cutting;
  struct Load {
    std::uint64_t bytes = 0;  // by which the data grows at most
    std::uint64_t steps = 0;
    std::uint64_t disk_bytes = 0;  // of messages
  };
  struct Refusal {
    Instant until;
    Shortage shortage;
  };

  [[nodiscard]] Verdict judge(const Request& request, Cutting& cutting);
  // `growth` counts every key as new. `own` is the part of it that no access of the command shows.
  [[nodiscard]] Verdict judge_growth(const Request& request, Cutting& cutting, std::uint64_t own,
                                     std::uint64_t growth);
  [[nodiscard]] Verdict judge_measured(const Request& request, Cutting& cutting, std::uint64_t own,
                                       std::uint64_t growth);
  [[nodiscard]] Verdict judge_topics(const Request& request, Cutting& cutting,
                                     const Publishing& publishing);
  // Here `growth` leaves out the entries that the command replaces.
  [[nodiscard]] Verdict judge_above_limit(const Request& request, Cutting& cutting,
                                          std::uint64_t own, std::uint64_t growth);
  // Returns null unless a copy of the command was refused, and that still holds.
  [[nodiscard]] const Refusal* refusal_of(const Request& request, Instant now) const;
  // The request waits instead while a slot that the leader does not know may have a copy of it.
  [[nodiscard]] Verdict refuse(const Request& request, Cutting& cutting, Shortage shortage = {});

  std::vector<std::pair<Slot, Load>> in_flight_;  // by rising slots
  std::map<CommandKey, Refusal> refused_;
  std::deque<CommandKey> refusals_;  // the same commands, the oldest first
  std::set<std::string, std::less<>> postponed_topics_;
};

}  // namespace paxledger::engine
